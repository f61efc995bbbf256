/** Reads the values that several fields of a scenario share. */
import { dirname, isAbsolute, join } from 'node:path';
import { ConfigError, type ConfigField } from '../../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import { parseDurationMs } from '../../../base/encoding/go-duration';
import { CommandError } from '../../../base/failure';
import type { Locate, Manifest } from '../../manifests/manifest';
import { readManifests } from '../../manifests/read-manifests';
import type { Kinds } from './kinds';

/** Where a scenario came from. */
export interface Source {
  readonly file: string;
  readonly locate: Locate;
  /** With the CRDs of the manifests that were read so far. */
  readonly kinds: Kinds;
}

const DURATION_MS_MIN = 50;

/** Throws a `ConfigError` about the field. */
export function reject({ path }: ConfigField, problem: string): never {
  throw new ConfigError(`${path}: ${problem}`, path);
}

/** The items of a list, or a single value as the only item. */
export function oneOrMore(field: ConfigField): readonly ConfigField[] {
  return field.value === undefined || isJsonArray(field.value) ? field.items() : [field];
}

/** Undefined if the field is absent. */
export function durationMs(field: ConfigField): number | undefined {
  const { value } = field;
  if (value === undefined) return undefined;
  const ms = typeof value === 'string' ? parseDurationMs(value) : undefined;
  if (ms === undefined) reject(field, 'expected a duration with a unit, such as 500ms or 1m30s');
  return ms >= DURATION_MS_MIN ? ms : reject(field, `expected at least ${DURATION_MS_MIN}ms`);
}

/** Resolves a path that the scenario names. */
export function pathIn({ file }: Source, path: string): string {
  return isAbsolute(path) ? path : join(dirname(file), path);
}

/** Each item is a path or an object. */
export function manifestsOf(field: ConfigField, source: Source): readonly Manifest[] {
  const manifests = oneOrMore(field).flatMap((item) => {
    try {
      if (!isJsonObject(item.value)) return readManifests([pathIn(source, item.text())]);
      const locate: Locate = (path) => source.locate(`${item.path}.${path}`);
      return readManifests([item.value]).map(({ object }) => ({ object, locate }));
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return reject(item, error.message.replace('Invalid manifest manifests[0]: ', ''));
    }
  });
  source.kinds.add(manifests.map(({ object }) => object));
  return manifests;
}
