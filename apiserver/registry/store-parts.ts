/** The dependencies of a resource's verbs, and the request context of a write. */
import type { Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import type { AdmissionChain } from '../admission';
import type { MergeType } from '../apply';
import type { UserInfo } from '../auth';
import type { JsonObject } from '../machinery/object';
import type { BuiltinTypes } from '../schema';
import type { Storage, WriteGate, WriteObserver, WriteOptions } from '../storage';
import type { BeginClaims, Claims } from './claims';
import type { PendingRewrites } from './pending-rewrites';
import type { ResourceDefinition } from './resource';
import type { StrategyContext } from './strategy';
import type { ResourceVersions } from './versions';
import { formatTime } from '../machinery/time';

/** The storage, admission and other dependencies that one resource's verbs share. */
export interface StoreParts {
  readonly definition: ResourceDefinition;
  /** Takes and returns objects in the hub version (see `versions.ts`). */
  readonly storage: Storage;
  /** Returns objects in the definition's version. */
  readonly reader: Pick<Storage, 'get' | 'list' | 'watch'>;
  readonly versions: ResourceVersions;
  readonly types: BuiltinTypes;
  /** The schema by which a version's fields are merged and owned (K54). */
  readonly typeOf: (definition: ResourceDefinition) => MergeType;
  readonly admission: Pick<AdmissionChain, 'mutate' | 'validate'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly pendingRewrites: PendingRewrites;
  /** Set for resources that allocate exclusive values, such as Service IPs. */
  readonly beginClaims?: BeginClaims;
  readonly limits: {
    readonly generateNameAttemptsMax: number;
    readonly deleteCollectionPageSize: number;
  };
}

export interface WriteContext {
  /** Empty for cluster scope. */
  readonly namespace: string;
  /** Empty for the resource itself. */
  readonly subresource: string;
  readonly user: UserInfo;
  /** The verb that the request was authorized for, such as `patch`. */
  readonly verb?: string | undefined;
  /** The manager that will own the fields this request writes (K54). */
  readonly fieldManager: string;
  readonly isDryRun: boolean;
  /** The fields of the request's options, for admission. */
  readonly options: JsonObject;
  /** Rejects with 403 if the object is absent and the user may not create it. */
  readonly authorizeCreate: () => Promise<void>;
  readonly warn: (text: string) => void;
  /** Adds an annotation to the request's audit event. */
  readonly annotate: (name: string, text: string) => void;
  readonly observe?: WriteObserver | undefined;
  readonly gate?: WriteGate | undefined;
  /** See `WriteOptions`. */
  readonly isDeletionStep?: boolean;
  /** Set by the registry for a resource with `beginClaims`. */
  readonly claims?: Claims;
  readonly signal: AbortSignal;
}

/** The options of a storage write that come from its request. */
export function writeOptions(context: WriteContext): WriteOptions {
  const { isDryRun, signal, observe, gate, isDeletionStep, claims } = context;
  return { dryRun: isDryRun, signal, observe, gate, isDeletionStep, commit: claims?.commit };
}

/** The object's key relative to its resource's prefix (K76). */
export function objectPath(
  definition: ResourceDefinition,
  namespace: string,
  name: string,
): string {
  return definition.isNamespaced ? `${namespace}/${name}` : name;
}

/** The current time, formatted as a metadata timestamp. */
export function nowText(parts: StoreParts): string {
  return formatTime(parts.clock.wallMs());
}

/** What a strategy's hooks are told of an update. */
export function strategyContext(parts: StoreParts, { user }: WriteContext): StrategyContext {
  return { now: nowText(parts), user, gates: parts.types.gates };
}
