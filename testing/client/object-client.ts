/** Applies, reads and deletes objects of any kind on a keelson server, and throws on failure. */
import type { ResolvedResource } from '../../apiserver/control';
import { objectsAt, textAt, withoutFields } from '../../apiserver/machinery/fields';
import { stringifyJson } from '../../apiserver/machinery/json';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { CommandError } from '../../base/failure';
import { installRank } from '../manifests/install-order';
import type { Manifest } from '../manifests/manifest';
import { targetOf, type AnyObject, type ObjectTarget, type VersionedTarget } from './object-target';

/** Sends one request to the API server, like `fetch` with a path. */
export type Send = (
  path: string,
  init: { method: string; headers?: Record<string, string>; body?: string },
) => Promise<Response>;

export interface ApplyOptions {
  /** `keelson-testing` by default. */
  readonly fieldManager?: string;
  /** Takes over the fields of other managers; true by default. */
  readonly force?: boolean;
  /** For example `status`. */
  readonly subresource?: string;
}

/** Options of `delete`, as in Kubernetes. */
export interface DeleteOptions {
  readonly propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
  readonly gracePeriodSeconds?: number;
}

/** A failure response. */
export class ApiStatusError extends CommandError {
  /** The HTTP status code. */
  readonly status: number;
  /** The `reason` of the Status, for example `NotFound`. */
  readonly reason: string;

  constructor(message: string, { status, reason }: Pick<ApiStatusError, 'status' | 'reason'>) {
    super(message);
    this.status = status;
    this.reason = reason;
  }
}

type QueryValues = Readonly<Record<string, string | undefined>>;

const ESTABLISH_TIMEOUT_MS = 4000;

/** Makes ordinary requests as one user. */
export class ObjectClient {
  readonly #send: Send;
  readonly #sendAsAdmin: Send;

  /** Resources are looked up through a control route, which needs cluster-admin. */
  constructor(send: Send, sendAsAdmin: Send = send) {
    this.#send = send;
    this.#sendAsAdmin = sendAsAdmin;
  }

  /** Applies Namespaces and CRDs first, and returns the stored objects in the given order. */
  async applyAll(manifests: readonly Manifest[], options: ApplyOptions = {}): Promise<AnyObject[]> {
    const stored = new Map<Manifest, AnyObject>();
    for (const manifest of manifests.toSorted((a, b) => installRank(a) - installRank(b))) {
      stored.set(manifest, await this.apply(manifest.object, options));
    }
    return manifests.map((manifest) => stored.get(manifest) as AnyObject);
  }

  /** A server-side apply; a create for `generateName`. A CRD is served when it resolves. */
  async apply(object: KubernetesObject, options: ApplyOptions = {}): Promise<AnyObject> {
    const { fieldManager = 'keelson-testing', force = true, subresource } = options;
    const { name, ...target } = targetOf('apply', object);
    const what = `apply ${object.kind} "${name || textAt(object.metadata, 'generateName')}"`;
    const resource = await this.#resolve(what, target);
    const namespace = resource.namespaced ? (target.namespace ?? 'default') : undefined;
    const query = { fieldManager, fieldValidation: 'Strict' };
    // An object that was read has them, and an apply rejects them.
    const metadata = withoutFields(object.metadata, 'managedFields');
    const body = stringifyJson({ ...object, metadata });
    if (name === '') {
      const path = withQuery(pathOf(resource, namespace), query);
      return parse(what, await this.#send(path, { method: 'POST', body }));
    }
    const path = pathOf(resource, namespace, name, subresource);
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    const url = withQuery(path, { ...query, force: String(force) });
    const stored = await parse(what, await this.#send(url, { method: 'PATCH', headers, body }));
    if (target.resource === 'CustomResourceDefinition.apiextensions.k8s.io') {
      await this.#untilServed(stored as KubernetesObject);
    }
    return stored;
  }

  async mergePatch(
    target: ObjectTarget,
    patch: JsonObject,
    subresource?: string,
  ): Promise<AnyObject> {
    const what = `patch ${target.resource} "${target.name}"`;
    const path = withQuery(await this.#objectPath(what, target, subresource), {
      fieldValidation: 'Strict',
    });
    const headers = { 'content-type': 'application/merge-patch+json' };
    const body = stringifyJson(patch);
    return parse(what, await this.#send(path, { method: 'PATCH', headers, body }));
  }

  async get(target: VersionedTarget & { readonly name: string }): Promise<AnyObject> {
    const what = `get ${target.resource} "${target.name}"`;
    return parse(what, await this.#send(await this.#objectPath(what, target), { method: 'GET' }));
  }

  /** The items have `apiVersion` and `kind`, which a list of a built-in kind omits. */
  async list(target: VersionedTarget & { readonly fieldSelector?: string }): Promise<AnyObject[]> {
    const what = `list ${target.resource}`;
    const { namespace, labelSelector, fieldSelector } = target;
    const resource = await this.#resolve(what, target);
    checkScope(what, resource, namespace);
    const path = withQuery(pathOf(resource, namespace), { labelSelector, fieldSelector });
    const list = await parse(what, await this.#send(path, { method: 'GET' }));
    const { apiVersion, kind } = resource;
    return objectsAt(list, 'items').map((item) => ({ apiVersion, kind, ...item }));
  }

  /** Does not wait for finalizers or a grace period. */
  async delete(
    target: VersionedTarget & { readonly name: string },
    options: DeleteOptions = {},
  ): Promise<void> {
    const what = `delete ${target.resource} "${target.name}"`;
    const path = await this.#objectPath(what, target);
    await parse(what, await this.#send(path, { method: 'DELETE', body: JSON.stringify(options) }));
  }

  async #objectPath(what: string, target: VersionedTarget, subresource?: string): Promise<string> {
    const { name = '', namespace } = target;
    // A URL resolves these to the collection or the namespace, which a delete would then remove.
    if (['', '.', '..'].includes(name)) throw new TypeError(`Cannot ${what}: the name is invalid`);
    const resource = await this.#resolve(what, target);
    checkScope(what, resource, namespace);
    return pathOf(
      resource,
      resource.namespaced ? (namespace ?? 'default') : undefined,
      name,
      subresource,
    );
  }

  async #untilServed(crd: KubernetesObject): Promise<void> {
    const resource = textAt(crd.metadata, 'name');
    for (const version of objectsAt(crd, 'spec', 'versions')) {
      if (version['served'] !== true) continue;
      const apiVersion = `${textAt(crd, 'spec', 'group')}/${textAt(version, 'name')}`;
      const what = `establish the CRD "${resource}" (see its status.conditions)`;
      await this.#resolve(what, { resource, apiVersion }, ESTABLISH_TIMEOUT_MS);
    }
  }

  async #resolve(
    what: string,
    { resource, apiVersion }: VersionedTarget,
    timeoutMs = 0,
  ): Promise<ResolvedResource> {
    const query = { resource, apiVersion, timeoutMs: String(timeoutMs) };
    const path = withQuery('/keelson/v1/resolve', query);
    return (await parse(
      what,
      await this.#sendAsAdmin(path, { method: 'GET' }),
    )) as ResolvedResource;
  }
}

function checkScope(what: string, resource: ResolvedResource, namespace?: string): void {
  if (resource.namespaced || namespace === undefined) return;
  throw new TypeError(`Cannot ${what}: it is cluster-scoped, so leave out the namespace`);
}

function pathOf(
  { apiVersion, resource }: ResolvedResource,
  namespace: string | undefined,
  ...rest: readonly (string | undefined)[]
): string {
  const segments = [
    ...(namespace === undefined ? [] : ['namespaces', namespace]),
    resource,
    ...rest,
  ];
  const tail = segments.flatMap((each) => (each === undefined ? [] : [encodeURIComponent(each)]));
  return [apiVersion.includes('/') ? '/apis' : '/api', apiVersion, ...tail].join('/');
}

function withQuery(path: string, parameters: QueryValues): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined) query.set(name, value);
  }
  return `${path}?${query.toString()}`;
}

async function parse(what: string, response: Response): Promise<AnyObject> {
  const { ok, status, headers } = response;
  if (ok) return (await response.json()) as AnyObject;
  const isStatus = headers.get('content-type')?.startsWith('application/json') === true;
  const { message = '', reason = '' } = (
    isStatus ? await response.json() : { message: await response.text() }
  ) as Partial<Record<'message' | 'reason', string>>;
  throw new ApiStatusError(`Cannot ${what}: ${message} (${status})`, { status, reason });
}
