/** Draws sequences. A guess of the object's state only weights the verbs. */
import { textAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { SeededRandom, type Random } from '../../../../base/ports/random';
import { chance, several } from '../reads/draw';
import { AUDITED_USERS } from './audit-log';
import { drawChange, HOLD, RELEASE } from './changes';
import type { Call, Reference, Sequence, SequenceStep, Verb } from './sequence';
import { manifestOf, TURNS, type Target } from './targets';

const STEPS = 12;
const UNSTORED_STEPS = 2;

type Guess = 'absent' | 'present' | 'terminating';
type Weights<Choice extends string> = Readonly<Partial<Record<Choice, number>>>;

const CHANGING: Weights<Verb> = { update: 5, merge: 2, strategic: 2, json: 2, apply: 8, get: 1 };

const VERBS: Readonly<Record<Guess, Weights<Verb>>> = {
  absent: { ...CHANGING, create: 30, apply: 25, delete: 2, deletecollection: 1 },
  present: { ...CHANGING, create: 1, delete: 4, deletecollection: 1 },
  terminating: { ...CHANGING, create: 2, delete: 5, deletecollection: 2 },
};

const DELETE_OPTIONS: readonly JsonObject[] = [
  ...['Background', 'Foreground', 'Orphan'].map((propagationPolicy) => ({ propagationPolicy })),
  // No period ends within a sequence, or the result would depend on each server's pace.
  ...[0, 1, 600, 900].map((gracePeriodSeconds) => ({ gracePeriodSeconds })),
  { orphanDependents: false },
];

const HEADERS: readonly Readonly<Record<string, string>>[] = [
  { 'x-forwarded-for': '192.0.2.1, unknown, 2001:DB8::1' },
  { 'x-real-ip': '192.0.2.2' },
  { 'x-forwarded-for': '192.0.2.1,127.0.0.1', 'x-real-ip': '192.0.2.1' },
  { 'impersonate-user': 'alice' },
  { 'impersonate-user': 'root', 'impersonate-group': 'system:masters' },
  { authorization: 'Bearer alice' },
  { authorization: 'Bearer unknown' },
  { accept: 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io,application/json' },
];

/** Sequence `index` is the same for a seed, whatever the count. Targets take turns. */
export function generateSequences(
  seed: string,
  count: number,
  targets: readonly Target[],
): readonly Sequence[] {
  const order = weighted(targets);
  const manifests = new Map<string, JsonObject>();
  return Array.from({ length: count }, (_, index) => {
    const random = new SeededRandom(`${seed}/${index}`);
    const target = order[index % order.length] as Target;
    const turn = Math.floor(index / order.length) % TURNS;
    const key = `${target.name} ${turn}`;
    const manifest = manifests.getOrInsertComputed(key, () => manifestOf(target, turn));
    return {
      name: `${target.name}: ${seed}/${index}`,
      target,
      manifest,
      user: random.pick(AUDITED_USERS),
      steps: drawSteps(random, target, manifest),
    };
  });
}

/** Operators mostly write custom resources, so each of those has four places in a round. */
function weighted(targets: readonly Target[]): readonly Target[] {
  const custom = targets.filter(({ isCustom }) => isCustom);
  return [...targets, ...custom, ...custom, ...custom];
}

function drawSteps(random: Random, target: Target, manifest: JsonObject): readonly SequenceStep[] {
  const isStored = target.verbs.includes('get');
  const steps: SequenceStep[] = [];
  let guess: Guess = 'absent';
  let isHeld = false;
  while (steps.length < (isStored ? STEPS : UNSTORED_STEPS)) {
    const calls = steps.flatMap((step, index) => (step.kind === 'call' ? [index] : []));
    if (calls.length > 0 && chance(random, 20)) {
      steps.push({
        kind: 'repeat',
        step: random.pick(chance(random, 70) ? calls.slice(-1) : calls),
      });
    } else if (target.collectionPath.includes('$NS') && chance(random, 3)) {
      steps.push(chance(random, 50) ? { kind: 'delete namespace' } : drawQuota(random, target));
    } else {
      const verb: Verb = isStored ? drawWeighted(random, VERBS[guess]) : 'create';
      const call = drawCall(random, { target, manifest, guess }, verb);
      steps.push(call);
      isHeld = (isHeld && guess !== 'absent') || call.changes.some((each) => HOLD.includes(each));
      guess = guessAfter(guess, call, isHeld);
    }
  }
  return steps;
}

function guessAfter(guess: Guess, call: Call, isHeld: boolean): Guess {
  const { verb, subresource, changes } = call;
  if (subresource !== '' || call.uid === 'stale') return guess;
  if (guess === 'absent') return verb === 'create' || verb === 'apply' ? 'present' : guess;
  if (verb.startsWith('delete')) return isHeld ? 'terminating' : 'absent';
  const isReleased = guess === 'terminating' && changes.some((each) => RELEASE.includes(each));
  return isReleased ? 'absent' : guess;
}

interface Situation {
  readonly target: Target;
  readonly manifest: JsonObject;
  readonly guess: Guess;
}

function drawCall(random: Random, { target, manifest, guess }: Situation, drawn: Verb): Call {
  const { verb, subresource } = drawRoute(random, target, guess, drawn);
  const isNew = guess === 'absent' && subresource === '';
  const isDeletion = verb.startsWith('delete') || subresource === 'eviction';
  const isPatch = verb === 'merge' || verb === 'strategic' || verb === 'json';
  const hasChanges = verb !== 'get' && !isDeletion;
  const count = isNew ? random.pick([0, 0, 1]) : random.pick([isPatch ? 1 : 0, 1, 1, 2]);
  const changes = several(random, count, count, () => drawChange(random, manifest, subresource));
  if (isNew && chance(random, 40)) changes.push(random.pick(HOLD));
  if (guess === 'terminating' && chance(random, 25)) changes.push(random.pick(RELEASE));
  const base = drawBase(random, verb, isNew);
  const references: Weights<Reference> =
    verb === 'update' ? { missing: 3, right: 8, stale: 1 } : { missing: 14, right: 2, stale: 1 };
  const isTyped = !target.isCustom && (verb === 'create' || verb === 'update');
  return {
    kind: 'call',
    verb,
    subresource,
    base,
    changes: hasChanges ? changes : [],
    uid: verb === 'get' ? 'missing' : drawWeighted(random, references),
    resourceVersion: verb === 'get' ? 'missing' : drawWeighted(random, references),
    manager: random.pick(['a', 'a', 'b', 'kubectl']),
    isForced: verb === 'apply' && chance(random, 35),
    options: isDeletion && chance(random, 50) ? random.pick(DELETE_OPTIONS) : {},
    // An empty time or quantity has no form in protobuf.
    isProtobuf: isTyped && chance(random, 15) && changes.every(({ value }) => value !== ''),
    isInOtherVersion: target.otherVersion !== undefined && chance(random, 30),
    headers: chance(random, 6) ? random.pick(HEADERS) : {},
  };
}

function drawRoute(
  random: Random,
  { subresources, isCustom }: Target,
  guess: Guess,
  drawn: Verb,
): Pick<Call, 'verb' | 'subresource'> {
  const verb = drawn === 'strategic' && isCustom && chance(random, 90) ? 'merge' : drawn;
  const names = Object.keys(subresources);
  const percent = guess === 'absent' ? 8 : 25 + 5 * names.length;
  if (names.length === 0 || verb.startsWith('delete') || !chance(random, percent)) {
    return { verb, subresource: '' };
  }
  const subresource = random.pick(names);
  const verbs = subresources[subresource] ?? [];
  if (verbs.includes('create')) return { verb: 'create', subresource };
  return { verb: verb === 'create' || !verbs.includes('patch') ? 'update' : verb, subresource };
}

function drawBase(random: Random, verb: Verb, isNew: boolean): Call['base'] {
  if (verb === 'update') return drawWeighted(random, { seen: 2, manifest: 1 });
  return drawWeighted(random, { manifest: 12, seen: 1, name: verb === 'apply' && !isNew ? 6 : 0 });
}

function drawQuota(random: Random, { resource, object }: Target): SequenceStep {
  const group = textAt(object, 'apiVersion').replace(/\/?v\d\w*$/, '');
  const count = `count/${resource}${group === '' ? '' : `.${group}`}`;
  const other = random.pick(['requests.cpu', 'requests.storage', 'services.nodeports', 'pods']);
  const limit = (): string => random.pick(['0', '1']);
  return {
    kind: 'quota',
    hard: { [count]: limit(), [other]: limit() },
    used: chance(random, 85) ? { [count]: '0', [other]: '0' } : undefined,
  };
}

function drawWeighted<Choice extends string>(random: Random, weights: Weights<Choice>): Choice {
  const entries = Object.entries(weights) as [Choice, number][];
  return random.pick(entries.flatMap(([choice, weight]) => Array<Choice>(weight).fill(choice)));
}
