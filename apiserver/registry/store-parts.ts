/** What the verbs of one resource are made of, and what a write knows about its request. */
import type { Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import type { AdmissionChain } from '../admission';
import type { MergeType } from '../apply';
import type { UserInfo } from '../auth';
import type { JsonObject } from '../machinery/object';
import type { BuiltinTypes } from '../schema';
import type { Storage } from '../storage';
import type { BeginClaims } from './claims';
import type { ResourceDefinition } from './resource';
import type { ResourceVersions } from './versions';
import { formatTime } from '../machinery/time';

/** The parts of one resource's verbs. */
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
  /** For objects that hold what no other may have. */
  readonly beginClaims?: BeginClaims;
  readonly limits: {
    readonly generateNameAttemptsMax: number;
    readonly deleteCollectionPageSize: number;
  };
}

/** The request a write belongs to. */
export interface WriteContext {
  /** Empty for cluster scope. */
  readonly namespace: string;
  /** Empty for the resource itself. */
  readonly subresource: string;
  readonly user: UserInfo;
  /** The verb that the request was authorized for, such as `patch`. */
  readonly verb?: string | undefined;
  /** Who will own what this request writes (K54). */
  readonly fieldManager: string;
  readonly isDryRun: boolean;
  /** The fields of the request's options, for admission. */
  readonly options: JsonObject;
  /** Rejects with 403 if the user may not create what the request finds absent. */
  readonly authorizeCreate: () => Promise<void>;
  readonly warn: (text: string) => void;
  /** Notes something for the audit log. */
  readonly annotate: (name: string, text: string) => void;
  readonly signal: AbortSignal;
}

/** The object's place within its resource (K76). */
export function objectPath(
  definition: ResourceDefinition,
  namespace: string,
  name: string,
): string {
  return definition.isNamespaced ? `${namespace}/${name}` : name;
}

/** Now, as metadata writes it. */
export function nowText(parts: StoreParts): string {
  return formatTime(parts.clock.wallMs());
}
