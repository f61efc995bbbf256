/** Turns a call into a request, with the uids and revisions that one server has shown. Pure. */
import { objectAt, textAt, withoutFields } from '../../../../apiserver/machinery/fields';
import { isJsonObject } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { PROTOBUF_TYPE } from '../../../../apiserver/schema';
import { PATCH_HEADERS, type Step } from '../cases/case';
import { asJsonPatch, asMergePatch, mutate, type Mutation } from '../cases/mutations';
import type { Call, Reference, Sequence } from './sequence';

/** A uid that no object has. */
const OTHER_UID = 'other';

/** The kinds that subresources take in place of the object. */
const OWN_KINDS: Readonly<Record<string, JsonObject>> = {
  scale: { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 2 } },
  binding: { apiVersion: 'v1', kind: 'Binding', target: { kind: 'Node', name: 'one' } },
  eviction: { apiVersion: 'policy/v1', kind: 'Eviction' },
  token: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest' },
};

/** The path of a sequence's object, with `$NS`. */
export function objectPathOf({ target, manifest }: Sequence): string {
  return `${target.collectionPath}/${textAt(manifest, 'metadata', 'name')}`;
}

/** The request of a call. `seen` has each state of the object that the server has shown. */
export function requestOf(sequence: Sequence, call: Call, seen: readonly JsonObject[]): Step {
  const identity = {
    uid: referenceOf(call.uid, seen, 'uid'),
    resourceVersion: referenceOf(call.resourceVersion, seen, 'resourceVersion'),
  };
  const request = call.verb.startsWith('delete')
    ? deletion(sequence, call, identity)
    : write(sequence, call, identity, seen.at(-1));
  const authorization = `Bearer ${sequence.user}`;
  const whole = { ...request, headers: { authorization, ...request.headers, ...call.headers } };
  return call.isInOtherVersion ? inOtherVersion(sequence, whole) : whole;
}

interface Identity extends JsonObject {
  readonly uid: string | undefined;
  readonly resourceVersion: string | undefined;
}

function referenceOf(
  reference: Reference,
  seen: readonly JsonObject[],
  field: 'uid' | 'resourceVersion',
): string | undefined {
  const values = seen.map((object) => textAt(object, 'metadata', field));
  const right = values.at(-1);
  if (reference !== 'stale') return reference === 'right' ? right : undefined;
  return values.findLast((each) => each !== right) ?? (field === 'uid' ? OTHER_UID : '1');
}

function deleteOptions({ options }: Call, preconditions: Identity): JsonObject {
  const hasAny = (preconditions.uid ?? preconditions.resourceVersion) !== undefined;
  return hasAny ? { ...options, preconditions } : options;
}

function deletion(sequence: Sequence, call: Call, identity: Identity): Step {
  const name = textAt(sequence.manifest, 'metadata', 'name');
  const path =
    call.verb === 'delete'
      ? objectPathOf(sequence)
      : `${sequence.target.collectionPath}?fieldSelector=metadata.name%3D${name}`;
  const options = deleteOptions(call, identity);
  return { method: 'DELETE', path, body: Object.keys(options).length === 0 ? '' : options };
}

function write(
  sequence: Sequence,
  call: Call,
  identity: Identity,
  seen: JsonObject | undefined,
): Step {
  const { verb, subresource, changes } = call;
  const isOfCollection = verb === 'create' && subresource === '';
  const parent = isOfCollection ? sequence.target.collectionPath : objectPathOf(sequence);
  const plain = subresource === '' ? parent : `${parent}/${subresource}`;
  if (verb === 'get') return { method: 'GET', path: plain };
  const path = `${plain}?fieldManager=${call.manager}${call.isForced ? '&force=true' : ''}`;
  const whole = wholeOf(sequence, subresource, call.base === 'seen' ? seen : undefined);
  const references = Object.entries(identity).map(([field, value]) => ({
    path: ['metadata', field],
    value,
  }));
  const given = references.filter(({ value }) => value !== undefined);
  if (verb === 'json') {
    const body = [...changes, ...given].flatMap(asJsonPatch).map(asAddition);
    return { method: 'PATCH', path, headers: PATCH_HEADERS.json, body };
  }
  const parts = changes.map((change) => asMergePatch(whole, change));
  if (verb === 'merge' || verb === 'strategic') {
    const body = mutated(parts.reduce(merged, {}), given);
    return { method: 'PATCH', path, headers: PATCH_HEADERS[verb], body };
  }
  if (verb === 'apply') {
    const unmanaged = mutate(whole, { path: ['metadata', 'managedFields'] });
    const object =
      call.base === 'name' ? parts.reduce(merged, nameOf(whole)) : mutated(unmanaged, changes);
    const body = mutated(object, references);
    return { method: 'PATCH', path, headers: PATCH_HEADERS.apply, body };
  }
  const body =
    subresource === 'eviction'
      ? { ...whole, deleteOptions: deleteOptions(call, identity) }
      : mutated(whole, [...changes, ...references]);
  const request = { method: verb === 'create' ? 'POST' : 'PUT', path, body };
  if (!call.isProtobuf) return request;
  return { ...request, encoding: 'protobuf', headers: { 'content-type': PROTOBUF_TYPE } };
}

/** The complete body for the object or a subresource. */
function wholeOf({ manifest }: Sequence, subresource: string, seen?: JsonObject): JsonObject {
  const own = OWN_KINDS[subresource];
  if (own !== undefined) return { ...own, metadata: nameOf(manifest)['metadata'] };
  return seen ?? (subresource === '' ? withoutFields(manifest, 'status') : manifest);
}

function nameOf(object: JsonObject): JsonObject {
  const { apiVersion, kind } = object;
  return { apiVersion, kind, metadata: { name: objectAt(object, 'metadata')['name'] } };
}

function mutated(object: Json | undefined, mutations: readonly Mutation[]): Json {
  return mutations.reduce(mutate, object) ?? null;
}

/** Joins two patches, and keeps their nulls. */
function merged(first: Json | undefined, second: Json | undefined): Json {
  if (!isJsonObject(first) || !isJsonObject(second)) return second ?? null;
  const joined = Object.entries(second).map(([key, value]) => [key, merged(first[key], value)]);
  return { ...first, ...Object.fromEntries(joined) } as JsonObject;
}

/** A field that the object lacks cannot be replaced. An addition to a list would insert. */
function asAddition(operation: JsonObject): JsonObject {
  const isOfField = operation['op'] === 'replace' && !/\/\d+$/.test(textAt(operation, 'path'));
  return isOfField ? { ...operation, op: 'add' } : operation;
}

function inOtherVersion({ manifest, target }: Sequence, request: Step): Step {
  const own = textAt(manifest, 'apiVersion');
  const other = own.replace(/\w+$/, target.otherVersion ?? '');
  const { path, body } = request;
  const isTyped = isJsonObject(body) && body['apiVersion'] === own;
  const retyped = isTyped ? { body: { ...body, apiVersion: other } } : {};
  return { ...request, path: path.replace(own, other), ...retyped };
}
