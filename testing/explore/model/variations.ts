/** Learns which fields of one object differ between clean runs, and tolerates just that. */
import { isJsonObject, sameJson } from '../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../apiserver/machinery/object';
import { formatPath, keysOf, pairObjects, type FieldDifference, type FieldPath } from './fields';

/** What varies in the objects of one identity. Paths are as `formatPath` writes them. */
export class Variations {
  /** The fields whose value varies, but which every run has. */
  readonly #values = new Set<string>();
  /** The fields that some runs lack. */
  readonly #optional = new Set<string>();
  /** The maps with random keys, each with the keys that are not random. */
  readonly #randomKeys = new Map<string, Set<string>>();

  /** The fields that are not compared in full. */
  get paths(): readonly string[] {
    return [...new Set([...this.#values, ...this.#optional, ...this.#randomKeys.keys()])].sort();
  }

  /** `runs` has the objects of each run at one step. */
  learn(kind: string, runs: readonly (readonly JsonObject[])[]): void {
    const [expected = [], ...others] = runs;
    const paired = others.map((actual) => pairObjects(kind, { expected, actual }, () => false));
    for (const [index, object] of expected.entries()) {
      this.#learnField([kind], [object, ...paired.map((pairs) => pairs[index]?.actual)]);
    }
  }

  /** Whether clean runs differ in the same way. A random value must still be there. */
  tolerates({ path, expected, actual }: FieldDifference): boolean {
    const name = formatPath(path);
    if (this.#optional.has(name)) return true;
    if (this.#values.has(name)) return expected !== undefined && actual !== undefined;
    return this.#randomKeys.get(formatPath(path.slice(0, -1)))?.has(path.at(-1) ?? '') === false;
  }

  #learnField(path: FieldPath, samples: readonly (Json | undefined)[]): void {
    if (samples.every((each) => sameJson(each, samples[0]))) return;
    const maps = samples.map((each) => each ?? {});
    if (!maps.every(isJsonObject) || keysOf(maps).length === 0) {
      (samples.includes(undefined) ? this.#optional : this.#values).add(formatPath(path));
      return;
    }
    for (const key of this.#recurringKeys(formatPath(path), maps)) {
      this.#learnField(
        [...path, key],
        maps.map((map) => map[key]),
      );
    }
  }

  /** The keys to compare. If every map has a key that no other has, such keys count as random. */
  #recurringKeys(name: string, maps: readonly JsonObject[]): readonly string[] {
    const isOwn = (key: string): boolean => maps.filter((map) => key in map).length === 1;
    if (!maps.every((map) => Object.keys(map).some(isOwn))) return keysOf(maps);
    const recurring = keysOf(maps).filter((key) => !isOwn(key));
    this.#randomKeys.set(name, new Set([...(this.#randomKeys.get(name) ?? []), ...recurring]));
    return recurring;
  }
}
