/** Kustomizations: one that only lists files is read here, and any other is built by kustomize. */
import { dirname, resolve } from 'node:path';
import { spawnSync } from '../../base/node/process/child-process';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import type { ManifestDocument } from './documents';
import { manifestError, ManifestText, type Locate } from './manifest';

/** The file names that kustomize looks for. */
export const KUSTOMIZATION_NAME = /^(kustomization\.ya?ml|Kustomization)$/;

const LIST_FIELDS = ['resources', 'bases'];
/** The fields that neither change nor generate an object. */
const PLAIN_FIELDS = ['apiVersion', 'kind', 'metadata', 'configurations', ...LIST_FIELDS];
const REMOTE = /^([a-z+]+:\/\/|git@|git::|github\.com[/:])/;
const BUILDERS = [
  ['kubectl', 'kustomize'],
  ['kustomize', 'build'],
] as const;

/** The paths that a kustomization lists, relative to its folder, or else what it builds. */
export function readKustomization(
  file: string,
  { value, locate }: ManifestDocument,
): readonly string[] | ManifestText {
  if (!isJsonObject(value)) throw manifestError(locate, '', 'a kustomization must be a map');
  const lists = LIST_FIELDS.map((field) => ({
    field,
    paths: pathsOf(value[field], field, locate),
  }));
  const needsBuild =
    Object.keys(value).find((field) => !PLAIN_FIELDS.includes(field) && !isEmpty(value[field])) ??
    lists.find(({ paths }) => paths.some((path) => REMOTE.test(path)))?.field;
  if (needsBuild === undefined) return lists.flatMap(({ paths }) => paths);
  return build(resolve(dirname(file)), needsBuild, locate);
}

function pathsOf(list: Json | undefined, field: string, locate: Locate): readonly string[] {
  const entries = list ?? [];
  if (!isJsonArray(entries)) throw manifestError(locate, field, `${field} must be a list of paths`);
  return entries.map((entry, index) => {
    if (typeof entry === 'string' && entry !== '') return entry;
    const at = `${field}[${index}]`;
    throw manifestError(locate, at, `${at} must be a path, not ${JSON.stringify(entry)}`);
  });
}

function isEmpty(value: Json | undefined): boolean {
  if (isJsonObject(value) || isJsonArray(value)) return Object.keys(value).length === 0;
  return (value ?? '') === '';
}

/** `field` is the first that needs kustomize. */
function build(folder: string, field: string, locate: Locate): ManifestText {
  for (const [program, verb] of BUILDERS) {
    const { error, status, stdout, stderr } = spawnSync(program, [verb, folder], {
      stdio: ['ignore', 'pipe', 'pipe'],
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') continue;
    if (status === 0) return new ManifestText(`(output of ${program} ${verb} ${folder})`, stdout);
    throw manifestError(
      locate,
      '',
      `${program} ${verb} failed: ${error?.message ?? stderr.trim()}`,
    );
  }
  const advice = 'Install kubectl or kustomize on PATH, or pass the plain manifests.';
  throw manifestError(locate, field, `"${field}" needs kustomize. ${advice}`);
}
