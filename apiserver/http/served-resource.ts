/** One resource in one served version, with everything the handlers of its verbs need. */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { AdmissionChain } from '../admission';
import type { Review } from '../auth';
import type { ApiServerLimits } from '../limits';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import type { GroupVersionKind, KubernetesObject } from '../machinery/object';
import type { TablePrinter } from '../machinery/table';
import { SCALE_KIND, type RegistryStore, type ResourceDefinition } from '../registry';
import type { BuiltinTypes } from '../schema';
import type { SelectableField } from '../storage';
import type { BodyType } from './encoding/body';
import type { OpenWatches } from './filters/open-watches';
import type { ApiMetrics } from './filters/metrics';
import type { ResourceRequestContext } from './request-context';
import type { PodAccess } from './streams/pod-access';

/** A valid request for the log of a bound Pod's container. */
export interface PodLogRequest {
  readonly pod: KubernetesObject;
  readonly container: string;
  readonly query: URLSearchParams;
  readonly signal: AbortSignal;
}

/** Serves a log in a kubelet's place. Resolves with undefined for a Node that it does not cover. */
export type PodLogSource = (request: PodLogRequest) => Promise<ApiResponse | undefined>;

export interface HandlerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: ApiServerLimits;
  readonly types: BuiltinTypes;
  readonly metrics: ApiMetrics;
  readonly watches: OpenWatches;
  readonly admission: Pick<AdmissionChain, 'mutate' | 'validate'>;
  /** Whether the request comes from this server's own loopback client. */
  readonly isOwn: (request: ApiRequest) => boolean;
  /** By `group/resource` and `group/resource/subresource` (K70). */
  readonly reviews: ReadonlyMap<string, Review>;
  readonly podLogs?: PodLogSource | undefined;
  readonly podAccess?: PodAccess | undefined;
  /** Serves `pods/proxy` and `services/proxy`, if some containers run as local processes. */
  readonly podProxy?:
    ((context: ResourceRequestContext, parts: HandlerParts) => Promise<ApiResponse>) | undefined;
}

/** A resource as its handlers see it. */
export interface ServedResource {
  readonly definition: ResourceDefinition;
  readonly store: RegistryStore;
  /** For a custom resource: reads objects in their stored version, without conversion. */
  readonly unconverted?: Pick<RegistryStore, 'get' | 'list' | 'watch'>;
  /** For a custom resource: also deletes the objects that a removed version leaves unreadable. */
  readonly forDeletion?: ServedResource;
  /** For a custom resource: warns if objects are stored in a removed version. */
  readonly checkMigration?: (context: ResourceRequestContext) => Promise<void>;
  readonly printer: TablePrinter;
  readonly selectable: readonly SelectableField[];
}

/** An object in the served version, parsed and as bytes. */
export interface ServedObject {
  readonly object: KubernetesObject;
  readonly json: Uint8Array;
}

/** The kind of a resource's request and response bodies. */
export function servedKind({ group, version, kind }: ResourceDefinition): GroupVersionKind {
  return { group, version, kind };
}

/** The expected type of request bodies for a resource or subresource. */
export function bodyTypeOf(definition: ResourceDefinition, subresource = ''): BodyType {
  if (subresource === 'scale') return { kind: SCALE_KIND };
  return { kind: servedKind(definition), custom: definition.custom };
}

/**
 * What a request reads from. The server's own controllers ask for `unconverted` objects where they
 * need only metadata, so that no conversion webhook can keep them from seeing the whole cluster.
 */
export function readerOf(
  request: ApiRequest,
  { store, unconverted = store }: ServedResource,
  { isOwn }: HandlerParts,
): Pick<RegistryStore, 'get' | 'list' | 'watch'> {
  return isOwn(request) && request.query.has('unconverted') ? unconverted : store;
}
