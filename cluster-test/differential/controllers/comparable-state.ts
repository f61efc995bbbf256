/**
 * The state of a namespace without what differs between two correct runs: uids, times, addresses,
 * generated names, template hashes, the choice among equal Nodes, and the number of steps taken.
 */
import {
  EVENTS,
  isControlledBy,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  STATEFUL_SETS,
  type Event,
  type Job,
  type Pod,
  type StoredObject,
} from '../../../apiserver/controllers';
import { textAt, valueAt } from '../../../apiserver/machinery/fields';
import { canonicalJson, isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../apiserver/machinery/object';
import { ObjectSet, type Change } from './recorded-cluster';

const MASKS: readonly (readonly [RegExp, string])[] = [
  [/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UID'],
  [/csi-[\da-f]{64}/g, 'csi-HASH'],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME'],
  [/\b198\.1[89](\.\d+){2}\b/g, 'IP'],
  [/kube-api-access-\w{5}/g, 'kube-api-access'],
  [/-\w{5}" is forbidden/g, '-*" is forbidden'],
  // The simulated scheduler does not say why preemption would not help.
  [/ (no new claims to deallocate, )?preemption: .*/g, ''],
  // The real scheduler appends this error of its attempt to preempt.
  [/(?<=\.) not found$/g, ''],
];
/** For a scenario that leaves the choice among Nodes to the scheduler. */
const PLACES = /keelson-node-\d+|zone-[abc]/g;
const IGNORED_FIELDS = [
  'resourceVersion',
  'generation',
  'endpoints.kubernetes.io/last-change-trigger-time',
];
/** Lists whose order has no meaning. */
const SETS = ['addresses', 'notReadyAddresses', 'endpoints', 'subsets', 'conditions', 'finalizers'];
/** The Pod conditions that a controller writes or reads. */
const POD_CONDITIONS = ['PodScheduled', 'Ready', 'DisruptionTarget'];
/** Reasons of Events that report a race between two controllers, which either side may run into. */
const RACY_REASONS = [
  'FailedToUpdateEndpoint',
  'FailedToUpdateEndpointSlices',
  'FailedToCreateEndpoint',
  // What a container was doing when its Pod was deleted.
  'Killing',
  'BackOff',
  // The real CronJob controller may miss a Job that it has deleted itself.
  'MissingJob',
  // The real StatefulSet controller sets the owner of a new claim at once, or by a later update.
  'SuccessfulUpdate',
];

const RACY_MESSAGES = [
  /unbound immediate|(persistentvolumeclaim|storageclass\S*) ".*" not found/,
  // A claim was deleted just before the Pod that waited for it.
  /persistentvolumeclaim ".*" is being deleted/,
  /skip schedule deleting pod|Binding rejected|running Bind plugin/,
  /object has been modified/,
  // The real StatefulSet controller deletes a Pod again if its cache lags.
  /failed error: pods ".*" not found/,
  // A successor came to another Node before the volume was detached.
  /already exclusively attached/,
];

/** The objects and the reasons of Events, both sorted. */
export function comparableState(changes: readonly Change[], comparesNodes: boolean): Json {
  const state = new ObjectSet(changes);
  const names = stableNames(changes.map(({ object }) => object));
  const mask = (text: string): string => {
    const named = names.reduce((result, [from, to]) => result.replaceAll(from, to), text);
    const placed = comparesNodes ? named : named.replace(PLACES, 'PLACE');
    return MASKS.reduce((result, [pattern, to]) => result.replace(pattern, to), placed);
  };
  const objects = state
    .all()
    .filter((object) => object.kind !== EVENTS.kind && !isRevivedRevision(object, state))
    .map((object) => normalized(withoutChance(object), mask));
  const reasons = state
    .of(EVENTS)
    .filter(({ reason = '', message = '' }) => !RACY_REASONS.includes(reason) && !isRace(message))
    .filter((event) => !isChanceOfResync(event, state))
    .map(({ involvedObject, type = '', reason = '' }) =>
      [involvedObject.kind, type, reason].join(' '),
    );
  const nameOf = (object: Json): string =>
    `${textAt(object, 'kind')} ${textAt(object, 'metadata', 'name')} ${canonicalJson(object)}`;
  const sorted = objects.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  return { events: [...new Set(reasons)].sort(), objects: sorted };
}

/** The binder reports what a claim waits for at each resync, so only a lasting wait is certain. */
function isChanceOfResync({ reason, involvedObject }: Event, state: ObjectSet): boolean {
  if (reason !== 'WaitForPodScheduled') return false;
  const claim = state.of(CLAIMS).find(({ metadata }) => metadata.uid === involvedObject.uid);
  return claim?.status.phase !== 'Pending';
}

/** Kubernetes stores the revision of a deleted StatefulSet again, racing its garbage collector. */
function isRevivedRevision(object: StoredObject, state: ObjectSet): boolean {
  if (object.kind !== 'ControllerRevision') return false;
  const owner = state.of(STATEFUL_SETS).find((set) => isControlledBy(object, set));
  return owner?.metadata.deletionTimestamp !== undefined;
}

function isRace(message: string): boolean {
  return RACY_MESSAGES.some((pattern) => pattern.test(message));
}

/** Replacements for generated names, then for the hashes that those may contain. */
function stableNames(objects: readonly StoredObject[]): readonly (readonly [string, string])[] {
  const generated = new Map<string, string>();
  const hashes = new Map<string, string>();
  for (const object of objects) {
    const { name, generateName, labels = {} } = object.metadata;
    const isGenerated = generateName !== undefined && name.length === generateName.length + 5;
    if (isGenerated) generated.set(name, `${generateName}*`);
    // The hash of a StatefulSet's revision is the same on both sides.
    const hash = labels['pod-template-hash'] ?? labels['controller-revision-hash'];
    if (hash === undefined || object.kind === 'Pod') continue;
    const template = valueAt(object, object.kind === 'ReplicaSet' ? 'spec' : 'data');
    hashes.set(hash, `(${/"image":"(.*?)"/.exec(JSON.stringify(template))?.[1] ?? ''})`);
  }
  return [...generated, ...hashes];
}

function withoutChance(object: StoredObject): JsonObject {
  if (object.kind === 'Pod') {
    // Both sides have the same kubelet, which writes the rest of the status.
    const { phase, conditions = [] } = (object as Pod).status;
    const kept = conditions.filter(({ type }) => POD_CONDITIONS.includes(type));
    // Kubernetes takes the volumes of a StatefulSet's claims from a Go map, in random order.
    const { spec } = object as Pod;
    const volumes = spec.volumes?.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return { ...object, spec: { ...spec, volumes }, status: { phase, conditions: kept } };
  }
  if (object.kind === 'EndpointSlice') {
    // Kubernetes' mirroring drops it in some updates of a slice, and restores it in others.
    return { ...object, metadata: { ...object.metadata, generateName: undefined } };
  }
  if (object.kind === 'Job' && valueAt(object, 'spec', 'successPolicy') !== undefined) {
    // The real controller counts the Pods that it stops, if they end before it releases them.
    return { ...object, status: { ...(object as Job).status, failed: undefined } };
  }
  const status = valueAt(object, 'status');
  if (!isJsonObject(status) || status['observedGeneration'] === undefined) return object;
  const observedGeneration = status['observedGeneration'] === object.metadata.generation;
  return { ...object, status: { ...status, observedGeneration } };
}

function normalized(value: Json, mask: (text: string) => string, field = ''): Json {
  if (typeof value === 'string') return mask(value);
  if (isJsonArray(value)) {
    const items = value.map((item) => normalized(item, mask));
    if (!SETS.includes(field)) return items;
    return items.sort((a, b) => (canonicalJson(a) < canonicalJson(b) ? -1 : 1));
  }
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value)
    .filter(([name, each]) => each !== undefined && !IGNORED_FIELDS.includes(name))
    .map(([name, each = null]) => [name, normalized(each, mask, name)] as const)
    .filter(([name, each]) => !(name === 'annotations' && isEmpty(each)));
  return Object.fromEntries(entries);
}

function isEmpty(value: Json): boolean {
  return isJsonObject(value) && Object.keys(value).length === 0;
}
