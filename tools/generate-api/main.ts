/**
 * Generates `dist/api` at build time (K92). Types come from the committed table of facts,
 * resources and descriptions from `@kubernetes/client-node`.
 *
 *   resources.json         names, scope, verbs, kinds, the index of OpenAPI documents
 *   proto.json             the Go types, for the JSON and protobuf codecs
 *   schemas.json           definitions without descriptions, for patches and field ownership
 *   openapi/<gv>.json      the response to GET /openapi/v3/<gv>
 *   openapi/v2.*           the response to GET /openapi/v2, protobuf in base64
 *   NOTICE, LICENSE        where the data comes from
 */
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import type { GroupVersionKind, JsonObject } from '../../apiserver/machinery/object';
import {
  builtinTypesFormat,
  commonDefinitions,
  encodeOpenapiV2,
  openapiDocument,
  openapiV2Document,
  type BuiltinMessagesFile,
  type BuiltinOpenapiDocument,
  type BuiltinResource,
  type BuiltinResourcesFile,
} from '../../apiserver/schema';
import { readClientNode } from './client-node';
import { componentSchema, serverSchema, swaggerSchema } from './component-schema';
import { buildDefinitions } from './definitions';
import { kindDefinition, kindsOf, markKinds, packagesByApiVersion, schemaNames } from './kinds';
import { noticeText } from './notice';
import { findResources, type FoundResource } from './resources';
import { expectShape, reachable, type Definitions, type SchemaJson } from './schema-json';
import { readTypeTable, type TypeTable } from './type-table';

const OUTPUT = join(packageRoot(), 'dist', 'api');
const CLIENT_NODE = join(packageRoot(), 'node_modules', '@kubernetes', 'client-node');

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

function main(): void {
  const clientNode = readClientNode(CLIENT_NODE);
  const { kubernetesVersion } = clientNode;
  const table = readTypeTable();
  const resources = findResources(clientNode.operations);
  expectShape(resources.length >= 68, `at least 68 resources, found ${resources.length}`);
  const definitions = buildDefinitions(table, clientNode);
  markKinds(definitions, table, resources);
  const api = { kubernetesVersion, table, resources, definitions };

  rmSync(OUTPUT, { recursive: true, force: true });
  mkdirSync(join(OUTPUT, 'openapi'), { recursive: true });
  const openapi = writeOpenapiV3(api);
  writeOpenapiV2(api);
  writeJson('resources.json', resourcesFile(api, openapi));
  writeJson('proto.json', messagesFile(table));
  writeJson('schemas.json', {
    format: builtinTypesFormat,
    definitions: schemasOf(api, serverSchema),
  });
  copyFileSync(join(CLIENT_NODE, 'LICENSE'), join(OUTPUT, 'LICENSE'));
  writeFileSync(join(OUTPUT, 'NOTICE'), noticeText(clientNode));
  const count = `${resources.length} resources, ${openapi.length} group versions`;
  console.log(`dist/api: Kubernetes ${kubernetesVersion}, ${count}`);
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
    resources: resources.map((resource) => finishResource(table, resource)),
    subresourceSchemas: Object.fromEntries(
      bodies.map((kind) => [kindKey(kind), kindDefinition(table, kind)]),
    ),
    openapi,
  };
}

function finishResource(table: TypeTable, found: FoundResource): BuiltinResource {
  const { group, version, resource, kind, isNamespaced, verbs, subresources } = found;
  // k8s: apiserver/pkg/endpoints/discovery/storageversionhash.go
  const digest = createHash('sha256').update(kindKey(found)).digest();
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

function writeOpenapiV3(api: Api): readonly BuiltinOpenapiDocument[] {
  const pathOf = ({ group, version }: FoundResource): string =>
    group === '' ? `api/${version}` : `apis/${group}/${version}`;
  return [...new Set(api.resources.map(pathOf))].map((path) => {
    const resources = api.resources.filter((resource) => pathOf(resource) === path);
    const text = JSON.stringify(documentOf({ ...api, resources }, componentSchema));
    const file = `openapi/${path.replaceAll('/', '__')}.json`;
    writeFileSync(join(OUTPUT, file), text);
    return { path, hash: createHash('sha512').update(text).digest('hex').toUpperCase(), file };
  });
}

function writeOpenapiV2(api: Api): void {
  const source = documentOf(api, (schema) => componentSchema(swaggerSchema(schema)));
  const document = openapiV2Document([source]);
  writeJson('openapi/v2.json', document);
  const protobuf = Buffer.from(encodeOpenapiV2(document)).toString('base64');
  writeFileSync(join(OUTPUT, 'openapi/v2.protobuf.base64'), protobuf);
}

function writeJson(name: string, value: unknown): void {
  writeFileSync(join(OUTPUT, name), JSON.stringify(value));
}

main();
