/** Derives ordinary resource definitions from a CRD, one for each version. */
import { createHash } from 'node:crypto';
import {
  customPrinter,
  deprecationWarningOf,
  type CustomResourceDefinition,
  type DefinitionVersion,
} from '../schema';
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
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'create',
  'update',
  'watch',
];
const viewVerbs: readonly Verb[] = ['get', 'patch', 'update'];

/**
 * The versions of a CRD, and those that are served. One that serves none has its storage version
 * served while it is deleted, because its objects are deleted through the API.
 */
export function customResources(
  definition: CustomResourceDefinition,
  types: BuiltinTypes,
): Record<'all' | 'served', readonly ResourceDefinition[]> {
  const { versions, isTerminating } = definition;
  const stored = versions.find(({ isStored }) => isStored);
  if (stored === undefined) return { all: [], served: [] };
  const all = versions.map((version) => resourceOf(definition, version, { stored, types }));
  const served = versions.filter(({ isServed }) => isServed).map(({ name }) => name);
  if (served.length === 0 && isTerminating) served.push(stored.name);
  return { all, served: all.filter(({ version }) => served.includes(version)) };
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
    strategy: customStrategy(version, types.gates),
    printer: customPrinter(version.columns),
    custom: {
      schema,
      scale,
      selectableFields,
      isTerminating,
      hasConversionWebhook: definition.webhook !== undefined,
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
