/** The changes that a request makes to its object. Most are valid, so that sequences go on. */
import { objectAt } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import type { Random } from '../../../../base/ports/random';
import { mutationsOf, type NamedMutation } from '../cases/mutations';
import { chance } from '../reads/draw';

function set(path: string, ...values: readonly (Json | undefined)[]): readonly NamedMutation[] {
  return values.map((value) => ({
    name: `${path} ${value === undefined ? 'dropped' : JSON.stringify(value)}`,
    path: path.split('.').map((key) => (/^\d+$/.test(key) ? Number(key) : key)),
    value,
  }));
}

/** Keeps a deleted object in its terminating state. */
export const HOLD = set('metadata.finalizers', ['example.com/hold']);

/** Ends that state. */
export const RELEASE = set('metadata.finalizers', [], null);

const OWNER = { apiVersion: 'v1', kind: 'Node', name: 'owner', uid: 'u1' };

const METADATA: readonly NamedMutation[] = [
  ...set('metadata.labels', {}, null, undefined, { a: '1' }, { a: '2', b: '' }, { a: null }),
  ...set('metadata.annotations', {}, null, undefined, { a: '1' }, { b: '2' }),
  ...set('metadata.finalizers', [], null, ['example.com/hold'], ['example.com/other']),
  ...set('metadata.ownerReferences', [], null, [OWNER]),
  ...set('metadata.managedFields', [], null, [{}]),
  ...set('metadata.creationTimestamp', null, '2015-01-01T00:00:00Z'),
  ...set('metadata.deletionTimestamp', null, '2015-01-01T00:00:00Z'),
  ...set('metadata.deletionGracePeriodSeconds', null, 5),
  ...set('metadata.generation', 0, 7),
  ...set('metadata.namespace', '', null),
  ...set('status', {}, null, undefined),
];

const DEBUGGER = { name: 'debug', image: 'busybox' };
const condition = (type: string): JsonObject => ({ type, status: 'True', reason: 'Test' });

/** By subresource, the changes of the part that it writes. */
const PARTS: Readonly<Record<string, readonly NamedMutation[]>> = {
  scale: [...set('spec.replicas', 0, 1, 2, 3, -1, null, undefined), ...set('spec', {}, null)],
  finalize: set('spec.finalizers', [], null, ['kubernetes'], ['example.com/clean']),
  approval: set('status.conditions', [condition('Approved')], [condition('Denied')], [], null),
  ephemeralcontainers: set('spec.ephemeralContainers', [DEBUGGER], [], null, [
    DEBUGGER,
    { ...DEBUGGER, name: 'second' },
  ]),
  resize: set('spec.containers.0.resources', {}, { requests: { cpu: '200m' } }),
  binding: set('target.name', 'one', 'two', ''),
  token: set('spec', {}, { audiences: ['a'], expirationSeconds: 600 }),
  eviction: [],
};

const KEPT_LABELS = / (dropped|null|empty|zero|changed)$/;

/** Fields that would address another object, or make this one the default of all sequences. */
const FIXED_FIELDS = /^(apiVersion|kind|metadata|metadata\.name|globalDefault) /;

const fieldChanges = new WeakMap<JsonObject, readonly NamedMutation[]>();

function changesOfFields(manifest: JsonObject): readonly NamedMutation[] {
  return fieldChanges.getOrInsertComputed(manifest, () =>
    mutationsOf(manifest).filter(({ name }) => KEPT_LABELS.test(name) && !FIXED_FIELDS.test(name)),
  );
}

/** One change, mostly of the part that the subresource writes. */
export function drawChange(
  random: Random,
  manifest: JsonObject,
  subresource: string,
): NamedMutation {
  const fields = changesOfFields(manifest);
  const ofStatus = fields.filter(({ path }) => path[0] === 'status');
  const others = fields.filter(({ path }) => path[0] !== 'status');
  const whole = { name: 'status', path: ['status'], value: objectAt(manifest, 'status') };
  const ofPart = PARTS[subresource] ?? (chance(random, 40) ? [whole] : ofStatus);
  if (subresource !== '' && ofPart.length > 0 && chance(random, 75)) return random.pick(ofPart);
  const hasFields = !['scale', 'binding', 'token', 'eviction'].includes(subresource);
  if (!hasFields || others.length === 0 || chance(random, 40)) return random.pick(METADATA);
  // Most paths of a large manifest are deep, and the short ones are those that programs change.
  const first = random.pick(others);
  const second = random.pick(others);
  return first.path.length <= second.path.length ? first : second;
}
