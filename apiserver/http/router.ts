/**
 * Routes a request to its handler by resource path and verb (K26 to K28). Unserved paths get the
 * errors that clients expect, and unimplemented ones get an explicit error (K46, K91).
 */
import { supersededWarning } from '../features';
import type { ApiResponse } from '../machinery/api-handler';
import { ApiError, methodNotAllowed, notImplemented, resourceNotServed } from '../machinery/status';
import type { GroupVersionKind, GroupVersionResource } from '../machinery/object';
import type { RegistryStore, ResourceDefinition } from '../registry';
import { handleCreate } from './handlers/create';
import { handleDelete } from './handlers/delete';
import { handleDeleteCollection } from './handlers/delete-collection';
import { handleGet } from './handlers/get';
import { handleList } from './handlers/list';
import { handlePatch } from './handlers/patch';
import { POD_ACTIONS, type PodStores } from './handlers/pod-actions';
import { handleConnect } from './handlers/pod-connect';
import { handlePodLog } from './handlers/pod-log';
import { handleReview } from './handlers/review';
import { handleUpdate } from './handlers/update';
import { handleWatch } from './handlers/watch';
import type { Handler, RequestContext, ResourceRequestContext } from './request-context';
import type { RequestInfo, ResourceRequestInfo } from './request-info';
import { textResponse } from './encoding/respond';
import { checkBuiltinRoute, checkCustomRoute, fitsScope } from './routes';
import { servedKind, type HandlerParts, type ServedResource } from './served-resource';

/** Serves a non-resource path. Resolves with undefined for a path that it does not handle. */
export type NonResourceEndpoint = (context: RequestContext) => Promise<ApiResponse | undefined>;

/** Looks up custom resources, which change as CRDs are created and deleted (K89). */
export interface CustomResourceTable {
  /** The definition that serves its requests; undefined if there is none. */
  definitionOf(target: GroupVersionResource): ResourceDefinition | undefined;
  /** Waits until its objects can be read; undefined if there is none. */
  find(target: GroupVersionResource, signal: AbortSignal): Promise<ServedResource | undefined>;
}

/** All resources that are served. */
export interface ServedTables {
  readonly builtin: readonly RoutedResource[];
  readonly custom: CustomResourceTable;
}

/** A resource with its store. One without a store is a review, which is never persisted. */
export type RoutedResource = ServedResource | Pick<ServedResource, 'definition'>;

type VerbHandler = (
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
) => Promise<ApiResponse>;

const HANDLERS: Readonly<Record<string, VerbHandler>> = {
  get: handleGet,
  list: handleList,
  watch: handleWatch,
  create: handleCreate,
  update: handleUpdate,
  patch: handlePatch,
  delete: handleDelete,
  deletecollection: handleDeleteCollection,
};

/** Subresources that are views of the object itself, beside the parts that its strategy names. */
const OBJECT_VIEWS: ReadonlySet<string> = new Set(['finalize', 'scale', 'status']);

/** Subresources that need a node behind the API. */
const NODE_VIEWS: ReadonlySet<string> = new Set(['exec', 'attach', 'portforward', 'proxy']);

/** Verbs whose clients often go on to wait for a controller. */
const AWAITING_CONTROLLERS: ReadonlySet<string> = new Set(['create', 'delete', 'deletecollection']);

/** Dispatches requests to resource handlers and non-resource endpoints. */
export class Router {
  readonly #parts: HandlerParts;
  readonly #endpoints: readonly NonResourceEndpoint[];
  readonly #resources = new Map<string, RoutedResource>();
  readonly #groupVersions = new Set<string>();
  readonly #groups = new Set<string>();
  readonly #custom: CustomResourceTable;

  constructor(
    parts: HandlerParts,
    { builtin, custom }: ServedTables,
    endpoints: readonly NonResourceEndpoint[],
  ) {
    this.#custom = custom;
    this.#parts = parts;
    this.#endpoints = endpoints;
    for (const resource of builtin) {
      this.#resources.set(keyOf(resource.definition), resource);
      if (resource.definition.group !== '') this.#groups.add(resource.definition.group);
      this.#groupVersions.add(groupVersionOf(resource.definition));
    }
  }

  /** Whether the requested resource and subresource are served. */
  isKnown(info: RequestInfo): boolean {
    if (info.kind !== 'resource') return false;
    const builtin = this.#resources.get(keyOf(info))?.definition;
    const definition = builtin ?? this.#custom.definitionOf(info);
    if (definition === undefined || info.subresource === '') return definition !== undefined;
    return definition.subresources.some(({ name }) => name === info.subresource);
  }

  /** The last stage of the pipeline. */
  readonly handle: Handler = (context) =>
    isForResource(context) ? this.#answerResource(context) : this.#answerEndpoint(context);

  async #answerEndpoint(context: RequestContext): Promise<ApiResponse> {
    for (const endpoint of this.#endpoints) {
      const response = await endpoint(context);
      if (response !== undefined) return response;
    }
    return this.#notFound(context.info);
  }

  /** A built-in group has a 404 of its own (K28). */
  #notFound({ path }: RequestInfo): ApiResponse {
    const [, root, group = ''] = path.split('/');
    if (root === 'api' || (root === 'apis' && this.#groups.has(group))) throw resourceNotServed();
    const message = '404 page not found';
    if (!this.#parts.types.gates.isEnabled('UnknownPathsAsStatus'))
      return textResponse(404, `${message}\n`);
    throw new ApiError({ code: 404, reason: 'NotFound', message });
  }

  #podStores(): PodStores {
    return {
      pods: storeOf(this.#resources.get('/v1/pods')).withoutAdmission(),
      budgets: storeOf(this.#resources.get('policy/v1/poddisruptionbudgets')),
    };
  }

  async #answerCustom(context: ResourceRequestContext): Promise<ApiResponse> {
    const { info } = context;
    const resource = await this.#custom.find(info, context.signal);
    if (resource === undefined || !fitsScope(resource.definition, info))
      return this.#notFound(info);
    const { definition } = resource;
    noteDeprecation(context, definition.custom?.warning);
    checkCustomRoute(context, definition);
    const isOwn = this.#parts.isOwn(context.request);
    if (!isOwn) await resource.checkMigration?.(context);
    const isCollecting = isOwn && info.verb === 'patch' && context.request.query.has('unconverted');
    const { forDeletion = resource } = resource;
    const isDeleting = isCollecting || info.verb === 'delete' || info.verb === 'deletecollection';
    return this.#answerStored(context, isDeleting ? forDeletion : resource);
  }

  #answerResource(context: ResourceRequestContext): Promise<ApiResponse> {
    const { info } = context;
    if (!this.#groupVersions.has(groupVersionOf(info))) return this.#answerCustom(context);
    const resource = this.#resources.get(keyOf(info));
    if (resource === undefined) throw resourceNotServed();
    const { definition } = resource;
    checkBuiltinRoute(context, definition);
    noteDeprecation(context, definition.deprecation);
    // Stored objects are served here. The rest handles reviews, actions and subresources.
    if (info.subresource === '' && 'store' in resource) {
      return this.#answerStored(context, resource);
    }
    const place = info.subresource === '' ? info.resource : `${info.resource}/${info.subresource}`;
    const action = info.group === '' ? POD_ACTIONS.get(place) : undefined;
    const review = this.#parts.reviews.get(`${info.group}/${place}`);
    if (action !== undefined) return action(context, this.#podStores(), this.#parts);
    if (review !== undefined) {
      return handleReview(context, { kind: kindOf(definition, info), review }, this.#parts);
    }
    if (!('store' in resource)) throw notImplemented(unsupported(definition, ''));
    return this.#answerStored(context, resource);
  }

  #answerStored(context: ResourceRequestContext, resource: ServedResource): Promise<ApiResponse> {
    const { info } = context;
    const warning = supersededWarning(this.#parts.types.gates);
    if (warning !== undefined && AWAITING_CONTROLLERS.has(info.verb)) context.warnings.add(warning);
    return handlerOf(resource.definition, info, this.#parts)(context, resource, this.#parts);
  }
}

/** Tells the client, and the audit log, that a version is deprecated. */
function noteDeprecation({ warnings, record }: RequestContext, warning: string | undefined): void {
  if (warning === undefined) return;
  warnings.add(warning);
  record.annotations['k8s.io/deprecated'] = 'true';
}

function isForResource(context: RequestContext): context is ResourceRequestContext {
  return context.info.kind === 'resource';
}

/** The store of a built-in resource. */
function storeOf(resource: RoutedResource | undefined): RegistryStore {
  if (resource === undefined || !('store' in resource)) throw resourceNotServed();
  return resource.store;
}

function handlerOf(
  definition: ResourceDefinition,
  info: ResourceRequestInfo,
  { podProxy }: HandlerParts,
): VerbHandler {
  const { verb, subresource } = info;
  if (subresource === 'log') return handlePodLog;
  if (subresource === 'proxy' && definition.resource !== 'nodes' && podProxy !== undefined) {
    return (context, _, parts) => podProxy(context, parts);
  }
  if (NODE_VIEWS.has(subresource)) return handleConnect;
  const isObjectView = OBJECT_VIEWS.has(subresource) || subresource in definition.strategy.parts;
  if (subresource !== '' && !isObjectView)
    throw notImplemented(unsupported(definition, subresource));
  const handler = HANDLERS[verb];
  if (handler === undefined) throw methodNotAllowed();
  return handler;
}

/** The kind of what is posted: that of the resource, or that of its subresource. */
function kindOf(definition: ResourceDefinition, info: ResourceRequestInfo): GroupVersionKind {
  const view = definition.subresources.find(({ name }) => name === info.subresource);
  return view?.kind ?? servedKind(definition);
}

function unsupported({ resource }: ResourceDefinition, subresource: string): string {
  const name = subresource === '' ? resource : `${resource}/${subresource}`;
  return `${name} is not supported by keelson yet`;
}

function keyOf(target: { group: string; version: string; resource: string }): string {
  return `${target.group}/${target.version}/${target.resource}`;
}

function groupVersionOf(target: { group: string; version: string }): string {
  return `${target.group}/${target.version}`;
}
