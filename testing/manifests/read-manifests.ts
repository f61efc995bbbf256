/** Reads manifests from files, folders, text and objects. */
import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { textAt } from '../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { parseDocuments, type ManifestDocument } from './documents';
import { KUSTOMIZATION_NAME, readKustomization } from './kustomization';
import { isManifestText, manifestError, ManifestText, type Manifest } from './manifest';

/** A path, the text of manifests, or an object. */
export type ManifestSource = string | ManifestText | JsonObject;

const MANIFEST_NAME = /\.(ya?ml|json)$/i;
/** Marks input for kustomize itself, which it leaves out of its output. */
const LOCAL_CONFIG = 'config.kubernetes.io/local-config';

/** Throws a `CommandError` that says where the problem is. */
export function readManifests(sources: readonly ManifestSource[]): readonly Manifest[] {
  return sources.flatMap((given, index) => {
    const place = `manifests[${index}]`;
    const isText = typeof given === 'string' && isManifestText(given);
    const source = isText ? new ManifestText(place, given) : given;
    if (source instanceof ManifestText) return atLeastOne(source.name, readText(source));
    if (typeof source === 'string') return atLeastOne(source, readPath(source, new Set()));
    return manifestsOf({ value: source, locate: () => place });
  });
}

function atLeastOne(name: string, found: readonly Manifest[]): readonly Manifest[] {
  if (found.length > 0) return found;
  throw new CommandError(`No manifests in ${name}: expected objects in YAML or JSON.`);
}

function readText({ name, text }: ManifestText): readonly Manifest[] {
  return parseDocuments(name, text).flatMap(manifestsOf);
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
  return documents.flatMap((document) => {
    const content = readKustomization(path, document);
    if (content instanceof ManifestText) return readText(content);
    const listed = readAll(content.map((each) => resolve(dirname(path), each)));
    return listed.filter(
      ({ object }) => (object.metadata.annotations?.[LOCAL_CONFIG] ?? 'false') === 'false',
    );
  });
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

/** The object of a document, or the items of a list. */
function manifestsOf({ value, locate }: ManifestDocument): readonly Manifest[] {
  if (!isJsonObject(value)) {
    throw manifestError(locate, '', 'expected an object with apiVersion, kind and metadata');
  }
  for (const field of ['apiVersion', 'kind']) {
    if (textAt(value, field) === '') throw manifestError(locate, field, `${field} is required`);
  }
  const { items, metadata } = value;
  // kubectl takes anything with items for a list. A named object of another kind is none.
  const isList = textAt(value, 'kind').endsWith('List') || textAt(metadata, 'name') === '';
  if (isList && (items === null || isJsonArray(items))) {
    return (items ?? []).flatMap((item, index) =>
      manifestsOf({
        value: withItemKind(item, value),
        locate: (field) => locate(`items[${index}].${field}`),
      }),
    );
  }
  if (!isJsonObject(metadata)) throw manifestError(locate, 'metadata', 'metadata is required');
  return [{ object: value as KubernetesObject, locate }];
}

/** The API server omits the kind and apiVersion of the items in a list such as a PodList. */
function withItemKind(item: Json, list: JsonObject): Json {
  if (!isJsonObject(item) || textAt(item, 'kind') + textAt(item, 'apiVersion') !== '') return item;
  return {
    ...item,
    apiVersion: list['apiVersion'],
    kind: textAt(list, 'kind').replace(/List$/, ''),
  };
}

function reading<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    throw new CommandError(`Cannot read the manifest ${path}: ${(cause as Error).message}`);
  }
}
