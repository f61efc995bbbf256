/**
 * One resource of the API as data: names, scope, verbs, versions, key segment and what is special
 * about it. Built-in ones come from the generated tables and the hand tables of `resources/`;
 * custom resources make the same record from their definition.
 */
import type {
  GroupResource,
  GroupVersionKind,
  JsonObject,
  KubernetesObject,
} from '../machinery/object';
import type { TablePrinter } from '../machinery/table';
import type { ScalePaths } from '../crd/schema';
import type { DecodeResult, KindCodec, StructuralSchema } from '../schema';
import type { ValueFormat } from '../storage';
import type { Strategy } from './strategy';

export type { TableColumn } from '../machinery/table';

/** A verb of the generic API. */
export type Verb =
  'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

/** A subresource, as discovery and routing need it. */
export interface SubresourceDefinition {
  /** `status`, `scale`, `finalize`, `token`, … */
  readonly name: string;
  readonly kind: GroupVersionKind;
  readonly verbs: readonly Verb[];
}

/** Between the form of a served version and the stored form (events, autoscaling/v1). */
export interface VersionConversion {
  toStored(object: KubernetesObject): KubernetesObject;
  fromStored(object: KubernetesObject): KubernetesObject;
}

/** What only custom resources have: a version's schema, and what follows from its definition. */
export interface CustomVersion {
  readonly schema: StructuralSchema;
  /** Makes an object out of a parsed body, as the typed decoder does for built-in kinds. */
  decode(value: JsonObject, options?: { readonly keepsNulls: boolean }): DecodeResult;
  /** Where `/scale` finds its numbers; undefined if there is no such subresource. */
  readonly scale: ScalePaths | undefined;
  /** Fields that selectors may name. */
  readonly selectableFields: readonly string[];
  /** What all requests for this version are told; undefined: nothing. */
  readonly warning: string | undefined;
  /** Whether its definition is being deleted: no new object is taken. */
  readonly isTerminating: boolean;
  /** Whether reads and writes may have to wait for a conversion webhook. */
  readonly hasConversionWebhook: boolean;
}

/** What only built-in resources have: Go types, which decide the form of their objects (K32). */
export interface BuiltinVersion {
  readonly served: KindCodec;
  readonly stored: KindCodec;
  readonly format: ValueFormat;
}

/** A resource in one served version. */
export interface ResourceDefinition extends GroupResource {
  readonly version: string;
  readonly kind: string;
  readonly listKind: string;
  readonly singular: string;
  readonly isNamespaced: boolean;
  readonly verbs: readonly Verb[];
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly subresources: readonly SubresourceDefinition[];
  /** The version whose form is stored; objects of other versions share its storage (K78). */
  readonly storageVersion: string;
  /** The group of the stored form where it is not `group` (events.k8s.io is stored as core). */
  readonly storageGroup?: string;
  /** Discovery's digest of the stored group, version and kind. */
  readonly storageVersionHash?: string;
  /** Key segment under the prefix: `pods`, `services/specs` (K77). */
  readonly keySegment: string;
  readonly strategy: Strategy;
  /** Set for a built-in version that is not the storage version. */
  readonly conversion?: VersionConversion;
  /** What all requests for it are told, since it is old; of custom resources, see `custom`. */
  readonly deprecation?: string;
  /** Columns of `kubectl get`; undefined means Name and Created At (K36). */
  readonly printer?: TablePrinter;
  /** Set for custom resources alone. */
  readonly custom?: CustomVersion;
  /** Set for built-in resources alone. */
  readonly builtin?: BuiltinVersion;
}

/** An object of the storage version in normal form, in which equal objects have equal JSON. */
export function normalized(
  { builtin }: ResourceDefinition,
  object: KubernetesObject,
): KubernetesObject {
  return builtin?.stored.normalize(object) ?? object;
}
