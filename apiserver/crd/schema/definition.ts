/**
 * A CustomResourceDefinition, parsed once into the form that the server uses. It was validated when
 * it was written. Names are the accepted ones, not the requested ones.
 */
import { isTrueAt, objectAt, objectsAt, textAt, textsAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { StructuralSchema } from '../../schema';
import { compareVersions } from './version-order';

/** Names under which a custom resource is served. */
export interface ResourceNames {
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly listKind: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
}

/** Where the number of replicas is, as dotted paths; an absent selector is empty. */
export interface ScalePaths {
  readonly specReplicasPath: string;
  readonly statusReplicasPath: string;
  readonly labelSelectorPath: string;
}

/** A column of `kubectl get`. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly description: string;
  readonly priority: number;
  readonly jsonPath: string;
}

/** One version of a custom resource. */
export interface DefinitionVersion {
  readonly name: string;
  readonly isServed: boolean;
  readonly isStored: boolean;
  readonly isDeprecated: boolean;
  /** The warning for clients of a deprecated version; empty for the default message. */
  readonly deprecationWarning: string;
  readonly schema: StructuralSchema;
  readonly hasStatus: boolean;
  readonly scale: ScalePaths | undefined;
  readonly columns: readonly PrinterColumn[];
  /** Paths without the first dot. */
  readonly selectableFields: readonly string[];
}

/** A parsed CRD, with its accepted names. */
export interface CustomResourceDefinition {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly group: string;
  readonly isNamespaced: boolean;
  readonly names: ResourceNames;
  readonly versions: readonly DefinitionVersion[];
  /** `spec.conversion.webhook`; undefined if no conversion ever calls one. */
  readonly webhook: JsonObject | undefined;
  /** Whether the strategy is `Webhook`, even if only one version is left. */
  readonly declaresWebhook: boolean;
  /** Whether its objects are served. */
  readonly isEstablished: boolean;
  /** Whether it is being deleted, in which case creates are rejected. */
  readonly isTerminating: boolean;
}

/** Parses a stored CRD without validating it. */
export function readDefinition(object: KubernetesObject): CustomResourceDefinition {
  const spec = objectAt(object, 'spec');
  const { name = '', uid = '', resourceVersion = '' } = object.metadata;
  const isUnpruned = isTrueAt(spec, 'preserveUnknownFields');
  const versions = objectsAt(spec, 'versions')
    .map(readVersion)
    .map((version) => (isUnpruned ? { ...version, schema: unpruned(version.schema) } : version));
  const declaresWebhook = textAt(spec, 'conversion', 'strategy') === 'Webhook';
  const hasWebhook = declaresWebhook && versions.length > 1;
  return {
    name,
    uid,
    resourceVersion,
    group: textAt(spec, 'group'),
    isNamespaced: textAt(spec, 'scope') === 'Namespaced',
    names: readNames(objectAt(object, 'status', 'acceptedNames')),
    versions,
    webhook: hasWebhook ? objectAt(spec, 'conversion', 'webhook') : undefined,
    declaresWebhook,
    isEstablished: hasCondition(object, 'Established'),
    // The condition turns false once the objects are gone. A new one would then be left behind.
    isTerminating:
      hasCondition(object, 'Terminating') || textAt(object, 'metadata', 'deletionTimestamp') !== '',
  };
}

/** The warning that all requests for a deprecated version get; undefined for any other version. */
export function deprecationWarningOf(
  { group, names, versions }: CustomResourceDefinition,
  version: DefinitionVersion,
): string | undefined {
  if (!version.isDeprecated) return undefined;
  if (version.deprecationWarning !== '') return version.deprecationWarning;
  const [better] = versions
    .filter((each) => each.isServed && !each.isDeprecated)
    .filter((each) => compareVersions(each.name, version.name) < 0)
    .sort((a, b) => compareVersions(a.name, b.name));
  const hint = better === undefined ? '' : `; use ${group}/${better.name} ${names.kind}`;
  return `${group}/${version.name} ${names.kind} is deprecated${hint}`;
}

/** Whether a condition of a definition is true. */
export function hasCondition(object: KubernetesObject, type: string): boolean {
  return objectsAt(object, 'status', 'conditions').some(
    (condition) => condition['type'] === type && condition['status'] === 'True',
  );
}

/** The names of a definition's spec or status. */
export function readNames(names: JsonObject): ResourceNames {
  return {
    plural: textAt(names, 'plural'),
    singular: textAt(names, 'singular'),
    kind: textAt(names, 'kind'),
    listKind: textAt(names, 'listKind'),
    shortNames: textsAt(names, 'shortNames'),
    categories: textsAt(names, 'categories'),
  };
}

function readVersion(version: JsonObject): DefinitionVersion {
  const subresources = objectAt(version, 'subresources');
  const scale = objectAt(subresources, 'scale');
  return {
    name: textAt(version, 'name'),
    isServed: isTrueAt(version, 'served'),
    isStored: isTrueAt(version, 'storage'),
    isDeprecated: isTrueAt(version, 'deprecated'),
    deprecationWarning: textAt(version, 'deprecationWarning'),
    schema: objectAt(version, 'schema', 'openAPIV3Schema'),
    hasStatus: subresources['status'] !== undefined,
    scale:
      subresources['scale'] === undefined
        ? undefined
        : {
            specReplicasPath: textAt(scale, 'specReplicasPath').slice(1),
            statusReplicasPath: textAt(scale, 'statusReplicasPath').slice(1),
            labelSelectorPath: textAt(scale, 'labelSelectorPath').slice(1),
          },
    columns: objectsAt(version, 'additionalPrinterColumns').map(readColumn),
    selectableFields: objectsAt(version, 'selectableFields').map((field) =>
      textAt(field, 'jsonPath').slice(1),
    ),
  };
}

/** A CRD that was created as v1beta1 may keep unknown fields at every level. */
function unpruned(schema: StructuralSchema): StructuralSchema {
  const { properties, items, additionalProperties } = schema;
  const fields = Object.entries(properties ?? {}).map(
    ([name, each]) => [name, unpruned(each)] as const,
  );
  return {
    ...schema,
    'x-kubernetes-preserve-unknown-fields': true,
    ...(properties !== undefined && { properties: Object.fromEntries(fields) }),
    ...(items !== undefined && { items: unpruned(items) }),
    ...(typeof additionalProperties === 'object' && {
      additionalProperties: unpruned(additionalProperties),
    }),
  };
}

function readColumn(column: JsonObject): PrinterColumn {
  const { priority } = column;
  return {
    name: textAt(column, 'name'),
    type: textAt(column, 'type'),
    format: textAt(column, 'format'),
    description: textAt(column, 'description'),
    priority: typeof priority === 'number' ? priority : 0,
    jsonPath: textAt(column, 'jsonPath'),
  };
}
