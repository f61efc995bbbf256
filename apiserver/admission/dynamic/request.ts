/** One write during one plugin's turn, in whichever version a webhook or policy asks for. */
import { isJsonObject, sameJson } from '../../machinery/json';
import {
  apiVersionOf,
  type GroupVersionKind,
  type Json,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';
import { checkObjectSize } from '../../machinery/size-budget';
import { internalError } from '../../machinery/status';
import { goJsonType } from '../../webhook';
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes, EquivalentResource } from '../plugin';
import { find } from '../plugins/lookup';
import type { DynamicMetrics } from './metrics';

/** The write in one version, with its objects as Go encodes them. */
export interface RequestView extends EquivalentResource {
  readonly object: JsonObject | undefined;
  readonly oldObject: JsonObject | undefined;
}

/** Tracks the object through mutations, and converts it only when the version changes. */
export class AdmissionRequest {
  readonly attributes: AdmissionAttributes;
  readonly parts: AdmissionParts;
  readonly metrics: DynamicMetrics;
  /** The admission operation, such as `CREATE`. */
  readonly operation: string;
  readonly isForNamespace: boolean;
  /** Unlike in `attributes`, a Namespace counts as being in itself. */
  readonly namespace: string;
  #object: KubernetesObject | undefined;
  #kind: GroupVersionKind;
  /** The new object in each version that it was converted to, by `apiVersion`. */
  readonly #objects = new Map<string, KubernetesObject>();
  readonly #oldObjects = new Map<string, KubernetesObject>();
  readonly #marshalled = new WeakMap<KubernetesObject, JsonObject>();
  #namespaceObject: Promise<KubernetesObject | undefined> | undefined;

  constructor(attributes: AdmissionAttributes, parts: AdmissionParts, metrics: DynamicMetrics) {
    const { resource, name, namespace } = attributes;
    this.attributes = attributes;
    this.parts = parts;
    this.metrics = metrics;
    this.operation = attributes.operation.toUpperCase();
    this.isForNamespace = resource.group === '' && resource.resource === 'namespaces';
    this.namespace = this.isForNamespace ? name : namespace;
    this.#object = attributes.object;
    this.#kind = attributes.kind;
  }

  /** The new object after the mutations so far, in the version of the last one. */
  get object(): KubernetesObject | undefined {
    return this.#object;
  }

  /** The namespace that the object is in; undefined for cluster scope. */
  namespaceObject(): Promise<KubernetesObject | undefined> {
    const namespaces = this.parts.storageOf({ group: '', resource: 'namespaces' });
    return (this.#namespaceObject ??= find(namespaces, this.attributes.namespace));
  }

  async view({ resource, kind }: EquivalentResource): Promise<RequestView> {
    const { oldObject, kind: oldKind } = this.attributes;
    const object = await this.#convert(this.#object, this.#kind, kind, this.#objects);
    const old = await this.#convert(oldObject, oldKind, kind, this.#oldObjects);
    return {
      resource,
      kind,
      object: object && this.#marshal(object, kind),
      oldObject: old && this.#marshal(old, kind),
    };
  }

  /** Prunes, defaults and keeps a mutation of a view's object. Returns whether it changed it. */
  mutate({ kind, object: before }: RequestView, value: Json, mode?: 'strict'): boolean {
    if (!isJsonObject(value)) {
      throw internalError(`the patch replaced the object with a JSON ${goJsonType(value)}`);
    }
    for (const field of ['apiVersion', 'kind']) {
      if ((value[field] ?? before?.[field]) === before?.[field]) continue;
      throw internalError(`the patch changed the ${field} of the object`);
    }
    checkObjectSize(value, before);
    const object =
      this.attributes.versions?.decode(value, kind, mode) ?? (value as KubernetesObject);
    if (sameJson(this.#marshal(object, kind), before)) return false;
    this.#object = object;
    this.#kind = kind;
    this.#objects.clear();
    return true;
  }

  /** The new object in the request's version; the very same one if nothing changed it. */
  result(): Promise<KubernetesObject | undefined> {
    return this.#convert(this.#object, this.#kind, this.attributes.kind, this.#objects);
  }

  /** The fields of an AdmissionRequest other than its uid and objects. Go omits empty ones. */
  describe({ kind, resource }: EquivalentResource): JsonObject {
    const { attributes } = this;
    const { user, subresource } = attributes;
    return {
      kind: { ...kind },
      resource: { ...resource },
      subResource: subresource || undefined,
      requestKind: { ...attributes.kind },
      requestResource: { ...attributes.resource },
      requestSubResource: subresource || undefined,
      name: attributes.name || undefined,
      namespace: this.namespace || undefined,
      operation: this.operation,
      userInfo: {
        username: user.name || undefined,
        uid: user.uid || undefined,
        groups: user.groups.length > 0 ? user.groups : undefined,
        extra: Object.keys(user.extra).length > 0 ? user.extra : undefined,
      },
      dryRun: attributes.isDryRun,
      options: attributes.options ?? null,
    };
  }

  #marshal(object: KubernetesObject, kind: GroupVersionKind): JsonObject {
    const marshalled =
      this.#marshalled.get(object) ?? this.attributes.versions?.marshal(object, kind) ?? object;
    this.#marshalled.set(object, marshalled);
    return marshalled;
  }

  async #convert(
    object: KubernetesObject | undefined,
    from: GroupVersionKind,
    to: GroupVersionKind,
    cache: Map<string, KubernetesObject>,
  ): Promise<KubernetesObject | undefined> {
    const { versions } = this.attributes;
    const apiVersion = apiVersionOf(to);
    if (!object || !versions || apiVersion === apiVersionOf(from)) return object;
    const converted = cache.get(apiVersion) ?? (await versions.convert(object, to));
    cache.set(apiVersion, converted);
    return converted;
  }
}
