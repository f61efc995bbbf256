/**
 * Access to the generated tables of built-in types (K92). `tools/generate-api` writes the files at
 * build time; the caller reads and parses them and passes them to {@link loadBuiltinTypes}. This
 * module does no I/O.
 */
import { assert } from '../../base/assert';
import {
  featureGatesOf,
  isAtLeast,
  type FeatureGate,
  type FeatureGates,
  type KubernetesVersion,
} from '../features';
import { applyMergePatch } from '../machinery/merge-patch';
import type { GroupVersionKind, JsonObject } from '../machinery/object';
import { GoTypes, type StructType, type TypeFacts } from './go-types';
import type { StructuralSchema } from './structural-schema';

/** A verb as discovery names it. */
export type BuiltinVerb =
  'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

export interface BuiltinSubresource {
  readonly name: string;
  readonly kind: GroupVersionKind;
  readonly verbs: readonly BuiltinVerb[];
  /** The feature gate that must be on for the subresource to be served. */
  readonly gate?: FeatureGate | undefined;
}

export interface BuiltinResource {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly verbs: readonly BuiltinVerb[];
  readonly subresources: readonly BuiltinSubresource[];
  /** Definition name of the kind in schemas.json. */
  readonly schema: string;
  /** Digest of this version's group, version and kind, as discovery shows it if it is stored. */
  readonly storageVersionHash: string;
}

/** One OpenAPI v3 document that is ready to be served (K60). */
export interface BuiltinOpenapiDocument {
  /** `api/v1`, `apis/apps/v1`. */
  readonly path: string;
  /** Upper-case hex of the content's digest; part of the URL that clients may cache for a year. */
  readonly hash: string;
  /** Name to give to `readApiFile`. */
  readonly file: string;
}

/** `dist/api/resources.json`, parsed. */
export interface BuiltinResourcesFile {
  readonly format: number;
  readonly kubernetesVersion: string;
  /** By kind key. */
  readonly resources: Readonly<Record<string, BuiltinResource>>;
  /** Definition names of kinds that only subresources serve (Scale, Eviction), by kind key. */
  readonly subresourceSchemas: Readonly<Record<string, string>>;
  readonly openapi: readonly BuiltinOpenapiDocument[];
}

/** `dist/api/schemas.json`, parsed. */
export interface BuiltinSchemasFile {
  readonly format: number;
  readonly definitions: Readonly<Record<string, StructuralSchema>>;
}

/** `dist/api/proto.json`, parsed. */
export interface BuiltinMessagesFile {
  readonly format: number;
  /** The Go package of each API version: `core.v1` for `v1`. */
  readonly packages: Readonly<Record<string, string>>;
  readonly types: Readonly<Record<string, TypeFacts>>;
}

/** How an object states its kind. */
export interface TypeMeta {
  readonly apiVersion: string;
  readonly kind: string;
}

/** The parsed files. All but `resources` are loaded lazily, once. */
export interface BuiltinTypesSource {
  readonly resources: unknown;
  readonly schemas: () => unknown;
  readonly messages: () => unknown;
  /** Selects the Kubernetes version; the default one if absent. */
  readonly gates?: FeatureGates;
}

/** The resources, schemas and Go types of the built-in kinds. */
export interface BuiltinTypes {
  /** `1.36` */
  readonly kubernetesVersion: string;
  readonly gates: FeatureGates;
  /** The types of 1.36, in which an earlier version stores objects. Set only for such a one. */
  readonly stored: BuiltinTypes | undefined;
  readonly resources: readonly BuiltinResource[];
  readonly openapi: readonly BuiltinOpenapiDocument[];
  /** The definition with this name, as `$ref` gives it. */
  definition(name: string): StructuralSchema | undefined;
  /** The Go type of the definition with this name. */
  typeOfDefinition(name: string): StructType;
  /** The Go type of any built-in kind, lists and Status included. */
  typeOfKind(typeMeta: TypeMeta): StructType | undefined;
  /** The definition of a kind that a resource or subresource serves. */
  schemaName(kind: GroupVersionKind): string | undefined;
}

/** Earlier versions store objects in this one's form. Stored data depends on it. */
const OLDEST_STORED_FORM: KubernetesVersion = '1.36';

/** Format number that generator and server must agree on. */
export const builtinTypesFormat = 3;

/** Indexes the tables. Throws if the files come from another version of the generator. */
export function loadBuiltinTypes(source: BuiltinTypesSource): BuiltinTypes {
  const file = source.resources as BuiltinResourcesFile;
  assert(file.format === builtinTypesFormat, 'resources.json has the format of this build', {
    format: file.format,
  });
  const { gates = featureGatesOf() } = source;
  if (gates.kubernetesVersion === file.kubernetesVersion) return typesOf(source, gates);
  return typesOf(source, gates, gates.kubernetesVersion);
}

/** The content of a generated file for `version`, or else for the default version. */
function inVersion(file: unknown, version: KubernetesVersion | undefined): unknown {
  const { others, ...base } = file as JsonObject & { others: Record<string, JsonObject> };
  return version === undefined ? base : applyMergePatch(base, others[version] ?? {});
}

function typesOf(
  source: BuiltinTypesSource,
  gates: FeatureGates,
  other?: KubernetesVersion,
): BuiltinTypes {
  const file = inVersion(source.resources, other) as BuiltinResourcesFile;
  const resources = Object.values(file.resources).map((each) => withEnabled(each, gates));
  let schemas: BuiltinSchemasFile | undefined;
  const loadSchemas = (): BuiltinSchemasFile =>
    (schemas ??= inVersion(source.schemas(), other) as BuiltinSchemasFile);
  let messages: BuiltinMessagesFile | undefined;
  const loadMessages = (): BuiltinMessagesFile =>
    (messages ??= inVersion(source.messages(), other) as BuiltinMessagesFile);
  let goTypes: GoTypes | undefined;
  const struct = (name: string): StructType =>
    (goTypes ??= new GoTypes(loadMessages().types)).struct(name);
  const byDefinition = new Map<string, StructType>();
  const byKind = new Map(Object.entries(file.subresourceSchemas));
  for (const each of resources) byKind.set(kindKey(each), each.schema);
  const isOlder = other !== undefined && !isAtLeast(other, OLDEST_STORED_FORM);
  return {
    kubernetesVersion: file.kubernetesVersion,
    gates,
    stored: isOlder ? typesOf(source, gates, OLDEST_STORED_FORM) : undefined,
    resources,
    openapi: file.openapi,
    definition: (name) => loadSchemas().definitions[name],
    typeOfDefinition: (name) => {
      return byDefinition.getOrInsertComputed(name, () =>
        struct(name.split('.').slice(-3).join('.')),
      );
    },
    typeOfKind: (typeMeta) => {
      const name = typeNameOf(loadMessages(), typeMeta);
      return name === undefined ? undefined : struct(name);
    },
    schemaName: (kind) =>
      kind.kind === 'DeleteOptions' ? deleteOptions : byKind.get(kindKey(kind)),
  };
}

/** A resource without the subresources whose gates are off. */
export function withEnabled<R extends Pick<BuiltinResource, 'subresources'>>(
  resource: R,
  gates: FeatureGates,
): R {
  const isEnabled = ({ gate }: BuiltinSubresource): boolean => !gate || gates.isEnabled(gate);
  return { ...resource, subresources: resource.subresources.filter(isEnabled) };
}

/** The kinds of `meta.v1`, such as Status and DeleteOptions, exist in every API version. */
function typeNameOf(file: BuiltinMessagesFile, { apiVersion, kind }: TypeMeta): string | undefined {
  const { packages, types } = file;
  const stable = `${packages[apiVersion.replace(/beta\d+$/, '')] ?? ''}.${kind}`;
  if (types[stable]?.betas?.some((beta) => apiVersion.endsWith(`/${beta}`)) === true) return stable;
  const own = Object.hasOwn(packages, apiVersion) ? [`${packages[apiVersion] ?? ''}.${kind}`] : [];
  return [...own, `meta.v1.${kind}`].find(
    (name) => types[name]?.fields.some(({ type }) => type === 'meta.v1.TypeMeta') === true,
  );
}

/** The schema name of DeleteOptions, which clients send under the group version of their target. */
const deleteOptions = 'io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions';

function kindKey(kind: GroupVersionKind): string {
  return `${kind.group}/${kind.version}/${kind.kind}`;
}
