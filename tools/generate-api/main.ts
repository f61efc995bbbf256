/**
 * Generates `dist/api` at build time (K92). Types and resources come from the committed tables,
 * descriptions from `@kubernetes/client-node`. The files describe the default version. The first
 * three have a merge patch for each other one under `others`. Those in `openapi` are compressed.
 *
 *   resources.json         names, scope, verbs, kinds, the index of OpenAPI documents
 *   proto.json             the Go types, for the JSON and protobuf codecs
 *   schemas.json           definitions without descriptions, for patches and field ownership
 *   openapi/<gv>.json      the response to GET /openapi/v3/<gv>
 *   openapi/v2.*           the response to GET /openapi/v2, protobuf in base64
 *   openapi/<version>.json another version's merge patches of the OpenAPI documents
 *   NOTICE, LICENSE        where the data comes from
 */
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import {
  DEFAULT_KUBERNETES_VERSION,
  featureGatesOf,
  KUBERNETES_VERSIONS,
  type KubernetesVersion,
} from '../../apiserver/features';
import type { GroupVersionKind, JsonObject } from '../../apiserver/machinery/object';
import {
  builtinTypesFormat,
  commonDefinitions,
  encodeOpenapiV2,
  OPENAPI_V2_FILES,
  openapiDocument,
  openapiV2Document,
  withEnabled,
  type BuiltinMessagesFile,
  type BuiltinOpenapiDocument,
  type BuiltinResource,
  type BuiltinResourcesFile,
} from '../../apiserver/schema';
import { readClientNode, type ClientNode } from './client-node';
import { componentSchema, serverSchema, swaggerSchema } from './component-schema';
import { writeCompressed } from './compressed-file';
import { buildDefinitions } from './definitions';
import { kindDefinition, kindsOf, markKinds, packagesByApiVersion, schemaNames } from './kinds';
import { mergePatchOf } from './merge-patch';
import { noticeText } from './notice';
import { readResources, type FoundResource } from './resources';
import { reachable, type Definitions, type SchemaJson } from './schema-json';
import { readTypeTable, type TypeTable } from './type-table';

const OUTPUT = join(packageRoot(), 'dist', 'api');
export const CLIENT_NODE: string = join(
  packageRoot(),
  'node_modules',
  '@kubernetes',
  'client-node',
);

const PATCH_TYPES = [
  'application/apply-patch+yaml',
  'application/json-patch+json',
  'application/merge-patch+json',
  'application/strategic-merge-patch+json',
];

/** What all files are generated from. */
interface Api {
  readonly kubernetesVersion: string;
  readonly table: TypeTable;
  readonly resources: readonly FoundResource[];
  readonly definitions: Definitions;
}

type SchemaForm = (schema: SchemaJson) => SchemaJson;

/** Files by name. */
type Files = Readonly<Record<string, JsonObject>>;

function main(): void {
  const clientNode = readClientNode(CLIENT_NODE);
  const { tables, documents } = filesOf(DEFAULT_KUBERNETES_VERSION, clientNode);
  rmSync(OUTPUT, { recursive: true, force: true });
  mkdirSync(join(OUTPUT, 'openapi'), { recursive: true });
  const versions = KUBERNETES_VERSIONS.filter((each) => each !== DEFAULT_KUBERNETES_VERSION);
  const others = versions.map((version) => {
    const files = filesOf(version, clientNode);
    writeJson(`openapi/${version}.json`, mergePatchOf(documents, files.documents));
    // The document of a group that the default version lacks is a patch of an empty one.
    for (const name of Object.keys(files.documents)) if (!(name in documents)) writeJson(name, {});
    return [version, mergePatchOf(tables, files.tables)] as const;
  });
  for (const [name, table] of Object.entries(tables)) {
    const patches = others.map(([version, all]) => [version, all[name]] as const);
    writeJson(name, { ...table, others: Object.fromEntries(patches) });
  }
  for (const [name, document] of Object.entries(documents)) writeJson(name, document);
  const protobuf = encodeOpenapiV2(documents[OPENAPI_V2_FILES.json] ?? {});
  writeCompressed(
    join(OUTPUT, OPENAPI_V2_FILES.protobuf),
    Buffer.from(protobuf).toString('base64'),
  );
  copyFileSync(join(CLIENT_NODE, 'LICENSE'), join(OUTPUT, 'LICENSE'));
  writeFileSync(join(OUTPUT, 'NOTICE'), noticeText(clientNode));
  console.log(`dist/api: Kubernetes ${KUBERNETES_VERSIONS.join(', ')}`);
}

/** A version's files, before they are reduced to patches. */
export function filesOf(
  kubernetesVersion: KubernetesVersion,
  clientNode: ClientNode,
): { readonly tables: Files; readonly documents: Files } {
  const table = readTypeTable(kubernetesVersion);
  const resources = readResources(kubernetesVersion);
  const definitions = buildDefinitions(table, clientNode);
  markKinds(definitions, table, resources);
  const api = { kubernetesVersion, table, resources, definitions };
  const gates = featureGatesOf({ kubernetesVersion });
  const served = { ...api, resources: resources.map((each) => withEnabled(each, gates)) };
  const v3 = openapiV3(served);
  const index = v3.map(({ path, hash, file }) => ({ path, hash, file }));
  const forV2 = documentOf(served, (schema) => componentSchema(swaggerSchema(schema)));
  const tables: object = {
    'resources.json': resourcesFile(api, index),
    'proto.json': messagesFile(table),
    'schemas.json': { format: builtinTypesFormat, definitions: schemasOf(api, serverSchema) },
  };
  return {
    tables: tables as Files,
    documents: {
      ...Object.fromEntries(v3.map(({ file, document }) => [file, document])),
      [OPENAPI_V2_FILES.json]: openapiV2Document([forV2]),
    },
  };
}

function resourcesFile(
  { kubernetesVersion, table, resources }: Api,
  openapi: readonly BuiltinOpenapiDocument[],
): BuiltinResourcesFile {
  const bodies = resources.flatMap((resource) =>
    [...resource.subresourceBodies.values()].filter(({ kind }) => kind !== resource.kind),
  );
  return {
    format: builtinTypesFormat,
    kubernetesVersion,
    resources: Object.fromEntries(
      resources.map((resource) => [kindKey(resource), finishResource(table, resource)]),
    ),
    subresourceSchemas: Object.fromEntries(
      bodies.map((kind) => [kindKey(kind), kindDefinition(table, kind)]),
    ),
    openapi,
  };
}

function finishResource(table: TypeTable, found: FoundResource): BuiltinResource {
  const { group, version, resource, kind, isNamespaced, verbs, subresources } = found;
  // k8s: apiserver/pkg/endpoints/discovery/storageversionhash.go
  const digest = createHash('sha256')
    .update(kindKey({ ...found, version: found.storedVersion }))
    .digest();
  return {
    group,
    version,
    resource,
    kind,
    isNamespaced,
    verbs,
    subresources,
    schema: kindDefinition(table, found),
    storageVersionHash: digest.subarray(0, 8).toString('base64'),
  };
}

function kindKey({ group, version, kind }: GroupVersionKind): string {
  return `${group}/${version}/${kind}`;
}

function messagesFile(table: TypeTable): BuiltinMessagesFile {
  const types = [...table.types].map(([typeName, { underlying, wrapped, betas, fields: all }]) => {
    const fields = all.map(({ number, name, type, omitempty, omitzero }) => ({
      number,
      name,
      type,
      omitempty,
      omitzero,
    }));
    return [typeName, { underlying, wrapped, betas, fields }] as const;
  });
  return {
    format: builtinTypesFormat,
    packages: packagesByApiVersion(table),
    types: Object.fromEntries(types),
  };
}

/** The definitions that the resources use. */
function schemasOf({ table, resources, definitions }: Api, form: SchemaForm): JsonObject {
  const roots = resources.flatMap(kindsOf).map((kind) => kindDefinition(table, kind));
  const used = reachable(definitions, [...roots, ...commonDefinitions]);
  return Object.fromEntries([...used].map(([name, schema]) => [name, form(schema) as JsonObject]));
}

function documentOf(api: Api, form: SchemaForm): JsonObject {
  return openapiDocument({
    title: `v${api.kubernetesVersion}.0`,
    resources: api.resources,
    schemas: schemasOf(api, form),
    names: schemaNames(api.table),
    patchTypes: PATCH_TYPES,
  });
}

function openapiV3(api: Api): readonly (BuiltinOpenapiDocument & { document: JsonObject })[] {
  const pathOf = ({ group, version }: FoundResource): string =>
    group === '' ? `api/${version}` : `apis/${group}/${version}`;
  return [...new Set(api.resources.map(pathOf))].map((path) => {
    const resources = api.resources.filter((resource) => pathOf(resource) === path);
    const document = documentOf({ ...api, resources }, componentSchema);
    const hash = createHash('sha512').update(JSON.stringify(document)).digest('hex').toUpperCase();
    return { path, hash, file: `openapi/${path.replaceAll('/', '__')}.json`, document };
  });
}

function writeJson(name: string, value: unknown): void {
  const write = name.startsWith('openapi/') ? writeCompressed : writeFileSync;
  write(join(OUTPUT, name), JSON.stringify(value));
}

if (require.main === module) main();
