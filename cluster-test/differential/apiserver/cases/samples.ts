/**
 * Loads `samples/*.yaml`. Each file maps sample names to valid manifests. Four keys are
 * directives, not part of the manifest:
 *
 *   x-dry-run: true     the object is never stored, because the real server would act on it
 *   x-crd: SAMPLE       the CRD to create first
 *   x-selectors: [...]  field selectors to list with
 *   x-gated:            by gate, the dotted paths that are removed while it is off, because the
 *     GATE: [...]       sample would be invalid with them. Fields that are only dropped stay.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import {
  featureGatesOf,
  type FeatureGate,
  type FeatureGates,
} from '../../../../apiserver/features';
import {
  isTrueAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
  withoutFields,
} from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { packageRoot } from '../../../../base/node/package-info';
import type { Server } from '../servers/server';
import type { Step } from './case';
import { mutate } from './mutations';

/** A valid object and where it is served. */
export interface Sample {
  readonly name: string;
  /** Without the extension. */
  readonly file: string;
  readonly resource: string;
  readonly collectionPath: string;
  readonly objectPath: string;
  /** Without its status. */
  readonly object: JsonObject;
  readonly status: Json | undefined;
  readonly isDryRunOnly: boolean;
  readonly fieldSelectors: readonly string[];
  readonly prerequisites: readonly Step[];
}

interface Location {
  readonly resource: string;
  readonly isNamespaced: boolean;
}

const ROOT = join(packageRoot(), 'cluster-test/differential/apiserver');
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

/** The manifests of one file, such as `core`, by sample name. */
export function readManifests(
  file: string,
  folder = 'samples',
): Readonly<Record<string, JsonObject>> {
  const text = readFileSync(join(ROOT, folder, `${file}.yaml`), 'utf8');
  return parse(text, { merge: true, maxAliasCount: -1 }) as Record<string, JsonObject>;
}

/** The samples of the kinds that `server` serves, whose discovery maps them to resources. */
export async function loadSamples(
  server: Server,
  gates = featureGatesOf(),
  folder = 'samples',
): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for (const file of readdirSync(join(ROOT, folder)).map((name) => name.replace(/\.yaml$/, ''))) {
    const manifests = Object.fromEntries(
      Object.entries(readManifests(file, folder)).map(([name, each]) => [
        name,
        withoutGated(each, gates),
      ]),
    );
    for (const [name, manifest] of Object.entries(manifests)) {
      const crd = manifests[textAt(manifest, 'x-crd')];
      const location = crd ? locationOf(crd) : await discover(server, manifest);
      if (location === undefined) continue;
      const { resource, isNamespaced } = location;
      const scope = isNamespaced ? '/namespaces/$NS' : '';
      const collectionPath = `${versionPath(manifest)}${scope}/${resource}`;
      const object = objectOf(manifest);
      samples.push({
        name,
        file,
        resource,
        collectionPath,
        objectPath: `${collectionPath}/${textAt(object, 'metadata', 'name')}`,
        object,
        status: manifest['status'],
        isDryRunOnly: isTrueAt(manifest, 'x-dry-run'),
        fieldSelectors: textsAt(manifest, 'x-selectors'),
        prerequisites: crd ? install(crd, collectionPath) : [],
      });
    }
  }
  return samples;
}

/** The steps that create the sample and write this status, if there is one. */
export function storeSample(sample: Sample, status: Json | undefined): readonly Step[] {
  const create = { method: 'POST', path: sample.collectionPath, body: sample.object };
  const writeStatus = { method: 'PATCH', path: `${sample.objectPath}/status`, body: { status } };
  return [...sample.prerequisites, create, ...(status === undefined ? [] : [writeStatus])];
}

function withoutGated(manifest: JsonObject, gates: FeatureGates): JsonObject {
  const paths = Object.keys(objectAt(manifest, 'x-gated'))
    .filter((gate) => !gates.isEnabled(gate as FeatureGate))
    .flatMap((gate) => textsAt(manifest, 'x-gated', gate))
    .map((path) => path.split('.').map((key) => (/^\d+$/.test(key) ? Number(key) : key)));
  return paths.reduce(
    (rest, path) => mutate(rest, { path }) as JsonObject,
    withoutFields(manifest, 'x-gated'),
  );
}

function objectOf(manifest: JsonObject): JsonObject {
  const metadata = { name: 'x-$NS', ...objectAt(manifest, 'metadata') };
  return { ...withoutFields(manifest, 'status', 'x-dry-run', 'x-crd', 'x-selectors'), metadata };
}

function versionPath(manifest: JsonObject): string {
  const apiVersion = textAt(manifest, 'apiVersion');
  return apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
}

function install(crd: JsonObject, collectionPath: string): readonly Step[] {
  return [
    { method: 'POST', path: CRDS, body: objectOf(crd) },
    { method: 'GET', path: collectionPath, until: '^200' },
  ];
}

function locationOf(crd: JsonObject): Location {
  return {
    resource: textAt(crd, 'spec', 'names', 'plural'),
    isNamespaced: textAt(crd, 'spec', 'scope') === 'Namespaced',
  };
}

async function discover(server: Server, manifest: JsonObject): Promise<Location | undefined> {
  const path = versionPath(manifest);
  const kind = textAt(manifest, 'kind');
  const { code, text } = await server.send({ method: 'GET', path, headers: {}, body: '' });
  if (code === 404) return undefined;
  const found = objectsAt(JSON.parse(text) as Json, 'resources').find(
    (each) => each['kind'] === kind && !textAt(each, 'name').includes('/'),
  );
  if (found === undefined) return undefined;
  return { resource: textAt(found, 'name'), isNamespaced: isTrueAt(found, 'namespaced') };
}
