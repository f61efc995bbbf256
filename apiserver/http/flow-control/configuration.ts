/** Turns FlowSchemas and PriorityLevelConfigurations into what a request is classified by (K71). */
import type { Level } from '../../../base/async/scheduler';
import type { ApiServerLimits } from '../../limits';
import { numberAt, objectAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import {
  BOOTSTRAP_FLOW_SCHEMAS,
  BOOTSTRAP_PRIORITY_LEVELS,
  hasSpecOf,
  isMandatory,
} from '../../registry';
import { requestMatcher, type RequestMatcher } from './matching';
import type { LevelLimits } from './seats';

/** The exempt level has no shares by default. This is the weight of the largest default level. */
const EXEMPT_WEIGHT_MIN = 100;
/** Stands for no limit, and keeps the arithmetic finite. */
const SEATS_MAX = 1e9;
/** See `flowSeatsPerFreeSeat`. With 8, one flow can hold 8/9 of a level's seats. */
const FLOW_SEATS_PER_FREE_SEAT = 8;
/** The levels of the Nodes' Leases and status, and of the Leases of the control plane's leaders. */
const RENEWING_LEVELS = new Set(['node-high', 'leader-election']);
/**
 * Kubernetes' shares suit many threads, where renewals need only a part of the server. On one
 * thread they can need most of it. This factor lets them go first, and starves no other level.
 */
const RENEWAL_FACTOR = 20;

export interface PriorityLevel extends LevelLimits {
  readonly uid: string;
  /** The level's share of the thread for lists, watches and deletes of collections. */
  readonly collectionShare: Level;
  /** The share for all other requests. It is the same one, unless the level renews Leases. */
  readonly share: Level;
  readonly isExempt: boolean;
  /** Whether it is one of the default levels, with its default spec. */
  readonly isDefault: boolean;
}

/** A FlowSchema whose priority level exists. */
export interface FlowSchema {
  readonly name: string;
  readonly level: PriorityLevel;
  readonly matches: RequestMatcher;
  /** `ByUser`, `ByNamespace`, or empty if all its requests are one flow. */
  readonly distinguisher: string;
  /** For responses; undefined if neither object is stored. */
  readonly headers: Readonly<Record<string, string>> | undefined;
}

/** The priority levels and flow schemas that are in force on one server. */
export interface FlowConfiguration {
  readonly levels: readonly PriorityLevel[];
  /** In the order in which they are tried. */
  readonly schemas: readonly FlowSchema[];
  /** For a request that matches none. */
  readonly catchAll: FlowSchema;
}

/** The objects of both kinds. */
export interface FlowObjects {
  readonly levels: readonly KubernetesObject[];
  readonly schemas: readonly KubernetesObject[];
}

/** Builds the configuration. Mandatory objects keep their fixed specs, so admins keep access. */
export function flowConfiguration(
  objects: FlowObjects,
  limits: ApiServerLimits,
): FlowConfiguration {
  const levelObjects = withMandatory(objects.levels, BOOTSTRAP_PRIORITY_LEVELS);
  const allShares = levelObjects.reduce((sum, object) => sum + sharesOf(object), 0);
  const levels = levelObjects.map((object) => priorityLevel(object, allShares, limits));
  const byName = new Map(levels.map((level) => [level.name, level]));
  const levelOf = (schema: KubernetesObject): PriorityLevel | undefined =>
    byName.get(textAt(schema, 'spec', 'priorityLevelConfiguration', 'name'));
  const usable = objects.schemas.filter((schema) => levelOf(schema) !== undefined);
  const schemas = withMandatory(usable, BOOTSTRAP_FLOW_SCHEMAS)
    .sort((a, b) => precedenceOf(a) - precedenceOf(b) || (nameOf(a) < nameOf(b) ? -1 : 1))
    .map((schema) => flowSchema(schema, levelOf(schema) as PriorityLevel));
  const catchAll = schemas.find(({ name }) => name === 'catch-all') as FlowSchema;
  return { levels, schemas, catchAll };
}

/** The limit of reads or of writes, as a level that neither lends nor borrows. */
export function fixedLevel(name: string, seats: number, limits: ApiServerLimits): LevelLimits {
  const nominalSeats = Math.min(seats, SEATS_MAX);
  return {
    name,
    nominalSeats,
    reservedSeats: nominalSeats,
    seatsMax: nominalSeats,
    borrowsAtOnce: true,
    queue: { ...defaultQueue(limits), flowSeatsPerFreeSeat: Infinity },
  };
}

function withMandatory(
  objects: readonly KubernetesObject[],
  defaults: readonly KubernetesObject[],
): KubernetesObject[] {
  const byName = new Map(objects.map((object) => [nameOf(object), object]));
  for (const fixed of defaults.filter(isMandatory)) {
    const found = byName.get(nameOf(fixed)) ?? fixed;
    if (found === fixed || !hasSpecOf(fixed, found))
      byName.set(nameOf(fixed), { ...fixed, metadata: found.metadata });
  }
  return [...byName.values()];
}

function flowSchema(object: KubernetesObject, level: PriorityLevel): FlowSchema {
  const { uid = '' } = object.metadata;
  const headers = {
    'x-kubernetes-pf-flowschema-uid': uid,
    'x-kubernetes-pf-prioritylevel-uid': level.uid,
  };
  return {
    name: nameOf(object),
    level,
    matches: requestMatcher(object),
    // Exempt requests share the thread too, so one administrator must not delay another.
    distinguisher: level.isExempt
      ? 'ByUser'
      : textAt(object, 'spec', 'distinguisherMethod', 'type'),
    headers: uid === '' && level.uid === '' ? undefined : headers,
  };
}

/** The seats are rounded as in Kubernetes, whose metrics then show the same limits. */
function priorityLevel(
  object: KubernetesObject,
  allShares: number,
  limits: ApiServerLimits,
): PriorityLevel {
  const name = nameOf(object);
  const spec = settingsOf(object);
  const shares = sharesOf(object);
  const isExempt = isExemptLevel(object);
  const isDefault = BOOTSTRAP_PRIORITY_LEVELS.some(
    (level) => nameOf(level) === name && hasSpecOf(level, object),
  );
  const isSuggested = isDefault && !isMandatory(object);
  const seats = Math.min(
    limits.readRequestsInFlightMax + limits.writeRequestsInFlightMax,
    SEATS_MAX,
  );
  const nominalSeats = Math.ceil((seats * shares) / Math.max(allShares, 1));
  // The first releases stored these objects without validation.
  const part = (percent: number): number => Math.round((nominalSeats * Math.max(percent, 0)) / 100);
  const borrowingPercent = numberAt(spec, 'borrowingLimitPercent');
  const weight = Math.max(shares, isExempt ? EXEMPT_WEIGHT_MIN : 1);
  // The prefixes keep these apart from the server's own levels, such as `background`.
  const collectionShare = { name: `priority/${name}`, weight };
  const renewals = { name: `renewals/${name}`, weight: RENEWAL_FACTOR * weight };
  return {
    name,
    uid: object.metadata.uid ?? '',
    collectionShare,
    share: RENEWING_LEVELS.has(name) ? renewals : collectionShare,
    isExempt,
    isDefault,
    nominalSeats,
    reservedSeats: nominalSeats - part(Math.min(numberAt(spec, 'lendablePercent') ?? 0, 100)),
    seatsMax: nominalSeats + (borrowingPercent === undefined ? seats : part(borrowingPercent)),
    borrowsAtOnce: isSuggested,
    queue: isSuggested ? defaultQueue(limits) : queueOf(spec, limits),
  };
}

function defaultQueue(limits: ApiServerLimits): NonNullable<LevelLimits['queue']> {
  return {
    perFlowMax: limits.requestsQueuedPerUserMax,
    lengthMax: limits.requestsQueuedMax,
    waitMsMax: limits.requestQueueWaitMsMax,
    flowSeatsPerFreeSeat: FLOW_SEATS_PER_FREE_SEAT,
  };
}

/** A level's queue limits. A flow's one queue is as long as `handSize` queues in Kubernetes. */
function queueOf(spec: JsonObject, limits: ApiServerLimits): LevelLimits['queue'] {
  if (textAt(spec, 'limitResponse', 'type') !== 'Queue') return undefined;
  const queuing = objectAt(spec, 'limitResponse', 'queuing');
  const length = numberAt(queuing, 'queueLengthLimit') ?? 50;
  return {
    ...defaultQueue(limits),
    perFlowMax: length * (numberAt(queuing, 'handSize') ?? 8),
    lengthMax: length * (numberAt(queuing, 'queues') ?? 64),
  };
}

function isExemptLevel(level: KubernetesObject): boolean {
  return textAt(level, 'spec', 'type') === 'Exempt';
}

function settingsOf(level: KubernetesObject): JsonObject {
  return objectAt(level, 'spec', isExemptLevel(level) ? 'exempt' : 'limited');
}

function sharesOf(level: KubernetesObject): number {
  return Math.max(numberAt(settingsOf(level), 'nominalConcurrencyShares') ?? 0, 0);
}

function precedenceOf(schema: KubernetesObject): number {
  if (nameOf(schema) === 'exempt') return -Infinity;
  return numberAt(schema, 'spec', 'matchingPrecedence') ?? 1_000;
}

function nameOf({ metadata }: KubernetesObject): string {
  return metadata.name ?? '';
}
