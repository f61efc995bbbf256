/** Reads manifests from files, folders and objects. */
import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { objectAt, textAt, textsAt } from '../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { parseDocuments, type ManifestDocument } from './documents';
import { manifestError, type Manifest } from './manifest';

const MANIFEST_NAME = /\.(ya?ml|json)$/i;
const KUSTOMIZATION_NAME = /^(kustomization\.ya?ml|Kustomization)$/;
/** The fields of a kustomization that neither change nor generate an object. */
const PLAIN_KUSTOMIZATION = ['apiVersion', 'kind', 'metadata', 'resources', 'configurations'];

/** Each source is a path or an object. Throws a `CommandError` that says where the problem is. */
export function readManifests(sources: readonly (string | JsonObject)[]): readonly Manifest[] {
  return sources.flatMap((source, index) => {
    if (typeof source !== 'string') {
      return manifestsOf({ value: source, locate: () => `manifests[${index}]` });
    }
    const found = readPath(source, new Set());
    if (found.length > 0) return found;
    throw new CommandError(`No manifests in ${source}: expected objects in YAML or JSON files.`);
  });
}

function readPath(path: string, visited: Set<string>): readonly Manifest[] {
  // Links and kustomizations can form cycles.
  const real = reading(path, () => realpathSync(path));
  if (visited.has(real)) return [];
  visited.add(real);
  const readAll = (paths: readonly string[]): readonly Manifest[] =>
    paths.flatMap((each) => readPath(each, visited));
  if (statSync(path).isDirectory()) return readAll(reading(path, () => entriesOf(path)));
  const text = reading(path, () => decodeTextFile(readFileSync(path)));
  const documents = parseDocuments(path, text);
  if (!KUSTOMIZATION_NAME.test(basename(path))) return documents.flatMap(manifestsOf);
  return readAll(documents.flatMap(resourcesOf).map((each) => resolve(dirname(path), each)));
}

/** A kustomization stands for its folder, where other files may be patches and not objects. */
function entriesOf(folder: string): readonly string[] {
  const names = readdirSync(folder).sort();
  const kustomization = names.find((name) => KUSTOMIZATION_NAME.test(name));
  if (kustomization !== undefined) return [join(folder, kustomization)];
  return names
    .filter((name) => !name.startsWith('.') && name !== 'node_modules')
    .map((name) => join(folder, name))
    .filter((path) => MANIFEST_NAME.test(path) || isFolder(path));
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function resourcesOf({ value, locate }: ManifestDocument): readonly string[] {
  for (const [field, content] of Object.entries(objectAt(value))) {
    const isEmpty = content === null || (isJsonArray(content) && content.length === 0);
    if (isEmpty || PLAIN_KUSTOMIZATION.includes(field)) continue;
    const advice = 'Pass the plain manifests, or the output of `kubectl kustomize`.';
    throw manifestError(locate, field, `keelson does not apply kustomize's "${field}". ${advice}`);
  }
  return textsAt(value, 'resources');
}

/** The object of a document, or the items of a list. */
function manifestsOf({ value, locate }: ManifestDocument): readonly Manifest[] {
  if (!isJsonObject(value)) {
    throw manifestError(locate, '', 'expected an object with apiVersion, kind and metadata');
  }
  for (const field of ['apiVersion', 'kind']) {
    if (textAt(value, field) === '') throw manifestError(locate, field, `${field} is required`);
  }
  const { items, metadata } = value;
  if (textAt(value, 'kind').endsWith('List') && isJsonArray(items)) {
    return items.flatMap((item, index) =>
      manifestsOf({ value: item, locate: (field) => locate(`items[${index}].${field}`) }),
    );
  }
  if (!isJsonObject(metadata)) throw manifestError(locate, 'metadata', 'metadata is required');
  return [{ object: value as KubernetesObject, locate }];
}

function reading<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    throw new CommandError(`Cannot read the manifest ${path}: ${(cause as Error).message}`);
  }
}
