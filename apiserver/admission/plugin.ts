/** The interface of admission plugins, which mutate or reject a write before storage (K66, K74). */
import type { MergeType } from '../apply';
import type { UserInfo } from '../auth';
import type {
  GroupVersionKind,
  GroupVersionResource,
  JsonObject,
  KubernetesObject,
} from '../machinery/object';
import type { Reinvocation } from './reinvocation';

/** A group or version, other than the request's, under which the same objects can be written. */
export interface EquivalentResource {
  readonly resource: GroupVersionResource;
  /** The kind of the request's subresource there. */
  readonly kind: GroupVersionKind;
}

/** Conversion and encoding of a request's objects. Each `kind` is its own or an equivalent one. */
export interface AdmissionVersions {
  /** The resource's other versions that have the request's subresource, in order of preference. */
  readonly equivalents: readonly EquivalentResource[];
  /** Converts from the object's `apiVersion`. May call a webhook, and rejects if that fails. */
  convert(object: KubernetesObject, kind: GroupVersionKind): Promise<KubernetesObject>;
  /** The object as Go encodes it, which is what webhooks receive and patches apply to. */
  marshal(object: KubernetesObject, kind: GroupVersionKind): JsonObject;
  /**
   * Decodes, prunes and defaults a mutated object. Throws a 500 if it does not fit its type, or
   * in strict mode if a built-in kind has unknown fields.
   */
  decode(value: JsonObject, kind: GroupVersionKind, mode?: 'strict'): KubernetesObject;
  /** How an apply configuration merges into an object. */
  mergeType(kind: GroupVersionKind): MergeType;
}

/**
 * A write as the plugins see it. Objects are of `kind`: in the request's version, and a Scale for
 * `/scale`. The server always sets `options`, `signal` and `versions`.
 */
export interface AdmissionAttributes {
  readonly operation: 'create' | 'update' | 'delete' | 'connect';
  readonly resource: GroupVersionResource;
  /** Empty for the resource itself. */
  readonly subresource: string;
  readonly kind: GroupVersionKind;
  /** Empty for cluster scope. */
  readonly namespace: string;
  readonly name: string;
  /** The new object; undefined for a deletion. */
  readonly object: KubernetesObject | undefined;
  /** The stored object; undefined for a creation. */
  readonly oldObject: KubernetesObject | undefined;
  readonly user: UserInfo;
  /** The verb that the request was authorized for, such as `patch`. */
  readonly verb?: string | undefined;
  readonly isDryRun: boolean;
  /** The CreateOptions, UpdateOptions or DeleteOptions, with `kind` and `apiVersion`. */
  readonly options?: JsonObject;
  /** Aborts when the client disconnects or the request times out. */
  readonly signal?: AbortSignal;
  readonly versions?: AdmissionVersions;
  /** A key for what plugins remember during one request: the same object in all its steps. */
  readonly request?: object;
  /** Adds a `Warning` header to the response. */
  warn(text: string): void;
  /** Adds an annotation to the audit event. */
  annotate(name: string, text: string): void;
}

/** One step of admission. Rejects a write by throwing an `ApiError`. */
export interface AdmissionPlugin {
  readonly name: string;
  /** The resources that it applies to, as `pods` or `deployments.apps`; all by default. */
  readonly resources?: readonly string[];
  /** Returns the object, changed or not. It may run twice for one write. */
  mutate?(
    attributes: AdmissionAttributes,
    reinvocation?: Reinvocation,
  ): Promise<KubernetesObject | undefined>;
  validate?(attributes: AdmissionAttributes): Promise<void>;
}
