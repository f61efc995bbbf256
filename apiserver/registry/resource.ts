/**
 * The definition of an API resource: names, scope, verbs, versions, key segment and strategy.
 * Built-in definitions come from the generated tables and the descriptions in `resources/`; a
 * custom resource's is derived from its CRD.
 */
import type { SelectableField, UnknownFieldText } from '../machinery/field-selector';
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

/** Converts between a served version and the stored one (events, autoscaling/v1). */
export interface VersionConversion {
  toStored(object: KubernetesObject): KubernetesObject;
  fromStored(object: KubernetesObject): KubernetesObject;
}

/** How a custom resource is decoded. */
export interface CustomDecodeOptions {
  /** Keeps a null that no default replaces, for validation to reject. */
  readonly keepsNulls: boolean;
  /** Whether the object replaces a stored one. */
  readonly isUpdate?: boolean;
}

/** The parts of a definition that come from a CRD version: its schema and settings. */
export interface CustomVersion {
  readonly schema: StructuralSchema;
  /** Decodes a parsed body, as the typed decoder does for built-in kinds. */
  decode(value: JsonObject, options?: CustomDecodeOptions): DecodeResult;
  /** The fields that `/scale` maps to; undefined if there is no such subresource. */
  readonly scale: ScalePaths | undefined;
  /** Fields that selectors may name. */
  readonly selectableFields: readonly string[];
  /** The warning returned with every request for this version, if any. */
  readonly warning: string | undefined;
  /** Whether the CRD is being deleted, in which case creates are rejected. */
  readonly isTerminating: boolean;
  /** Whether reads and writes may have to wait for a conversion webhook. */
  readonly hasConversionWebhook: boolean;
}

/** What only built-in resources have: Go types, which decide the form of their objects (K32). */
export interface BuiltinVersion {
  readonly served: KindCodec;
  readonly stored: KindCodec;
  readonly format: ValueFormat;
  /** The fields that selectors may name beside the metadata. */
  readonly selectableFields: readonly SelectableField[];
  readonly unknownFieldText?: UnknownFieldText | undefined;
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
  /** The deprecation warning for every request. For custom resources, see `custom`. */
  readonly deprecation?: string;
  /** Columns of `kubectl get`; undefined means Name and Created At (K36). */
  readonly printer?: TablePrinter;
  /** Set only for custom resources. */
  readonly custom?: CustomVersion;
  /** Set only for built-in resources. */
  readonly builtin?: BuiltinVersion;
}

/** An object of the storage version in normal form, in which equal objects have equal JSON. */
export function normalized(
  { builtin }: ResourceDefinition,
  object: KubernetesObject,
): KubernetesObject {
  return builtin?.stored.normalize(object) ?? object;
}
