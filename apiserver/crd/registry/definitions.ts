/**
 * A CustomResourceDefinition as resources like all others: one for each version. Versions differ in
 * their schema alone (conversion `None`), so all of them share one storage.
 */
import { createHash } from 'node:crypto';
import {
  conform,
  customPrinter,
  deprecationWarningOf,
  pruned,
  type CustomResourceDefinition,
  type DefinitionVersion,
} from '../schema';
import { apiVersionOf, type KubernetesObject } from '../../machinery/object';
import type { BuiltinTypes } from '../../schema';
import {
  SCALE_KIND,
  type ResourceDefinition,
  type SubresourceDefinition,
  type Verb,
} from '../../registry';
import { decodeCustom } from './decode';
import { customStrategy } from './strategy';

const verbs: readonly Verb[] = [
  ...(['delete', 'deletecollection', 'get', 'list'] as const),
  ...(['patch', 'create', 'update', 'watch'] as const),
];
const viewVerbs: readonly Verb[] = ['get', 'patch', 'update'];

/**
 * The resources of a definition, one for each served version. One that serves none has the stored
 * version while it is deleted: its objects go through the API, like all others.
 */
export function customResources(
  definition: CustomResourceDefinition,
  types: BuiltinTypes,
): readonly ResourceDefinition[] {
  const { versions, isTerminating } = definition;
  const stored = versions.find(({ isStored }) => isStored);
  if (stored === undefined) return [];
  const served = versions.filter(({ isServed }) => isServed);
  if (served.length === 0 && isTerminating) served.push(stored);
  return served.map((version) => resourceOf(definition, version, { stored, types }));
}

function resourceOf(
  definition: CustomResourceDefinition,
  version: DefinitionVersion,
  { stored, types }: { readonly stored: DefinitionVersion; readonly types: BuiltinTypes },
): ResourceDefinition {
  const { group, names, isNamespaced, isTerminating } = definition;
  const { schema, scale, selectableFields } = version;
  const kind = { group, version: version.name, kind: names.kind };
  return {
    ...kind,
    resource: names.plural,
    listKind: names.listKind,
    singular: names.singular,
    isNamespaced,
    verbs,
    shortNames: names.shortNames,
    categories: names.categories,
    subresources: [
      ...(version.hasStatus ? [view('status', kind)] : []),
      ...(scale === undefined ? [] : [view('scale', SCALE_KIND)]),
    ],
    storageVersion: stored.name,
    storageVersionHash: shortHash(`${group}/${stored.name}/${names.kind}`),
    keySegment: `${group}/${names.plural}`,
    strategy: customStrategy(version),
    printer: customPrinter(version.columns),
    ...(version === stored
      ? {}
      : {
          conversion: {
            // As it is: it is judged as what was sent, and pruned when it is read.
            toStored: (object) => object,
            fromStored: (object) => pruned(schema, object) as KubernetesObject,
          },
        }),
    custom: {
      ...{ schema, scale, selectableFields, isTerminating },
      decode: (value, options) => decodeCustom(types, { kind, schema }, value, options),
      warning: deprecationWarningOf(definition, version),
    },
  };
}

/** Storage migrators watch this value in discovery. */
function shortHash(text: string): string {
  return createHash('sha256').update(text).digest().toString('base64', 0, 8);
}

function view(name: string, kind: SubresourceDefinition['kind']): SubresourceDefinition {
  return { name, kind, verbs: viewVerbs };
}

/**
 * What stored objects are in the present stored version: written under an older schema or in an
 * older version, they are read as if they had been written now (K89).
 */
export function presentForm(
  definition: CustomResourceDefinition,
): (object: KubernetesObject) => KubernetesObject {
  const { group, versions } = definition;
  const schemas = new Map(
    versions.map(({ name, schema }) => [apiVersionOf({ group, version: name }), schema]),
  );
  const stored = versions.find(({ isStored }) => isStored);
  const apiVersion = apiVersionOf({ group, version: stored?.name ?? '' });
  return (object) => {
    const schema = schemas.get(object.apiVersion ?? '') ?? stored?.schema ?? {};
    const conformed = conform(schema, object).object as KubernetesObject;
    if (object.apiVersion === apiVersion) return conformed;
    return { ...(pruned(stored?.schema ?? {}, conformed) as KubernetesObject), apiVersion };
  };
}
