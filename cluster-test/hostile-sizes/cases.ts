/** Draws a case from a seed, and sizes its body. */
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { SeededRandom } from '../../base/ports/random';
import type { Dimension } from './dimensions';
import type { Subject } from './subjects';
import { WRITES, type Write } from './writes';

/** One dimension of one object, written in one way. */
export interface Case {
  readonly subject: Subject;
  readonly dimension: Dimension;
  readonly write: Write;
  /** The part of the body's limit to fill. Below a half, the object may be stored. */
  readonly fill: number;
}

export function describe({ subject, dimension, write, fill }: Case): string {
  return `${subject.name}: ${write.name} with ${dimension.name}, at ${fill} of the limit`;
}

/** Most samples are built-in and most fields are strings, so the draw favours the others. */
export function drawCase(subjects: readonly Subject[], seed: number): Case {
  const random = new SeededRandom(String(seed));
  const prefer = <T>(
    items: readonly T[],
    chance: number,
    test: (item: T) => boolean,
  ): readonly T[] => {
    const preferred = items.filter(test);
    return preferred.length > 0 && random.unit() < chance ? preferred : items;
  };
  const isOfCrds = ({ isCustom, name }: Subject): boolean => isCustom || name.includes('crd');
  const subject = random.pick(prefer(subjects, 0.3, isOfCrds));
  const present = prefer(subject.dimensions(), 0.75, ({ isInSample }) => isInSample);
  const dimension = random.pick(prefer(present, 0.6, (each) => typeof each.grow(1) !== 'string'));
  const write = random.pick(writesFor(subject, dimension));
  return { subject, dimension, write, fill: random.pick([1, 1, 0.45, 0.15]) };
}

/** The writes that can carry a dimension to its subject. */
export function writesFor(subject: Subject, dimension: Dimension): readonly Write[] {
  return WRITES.filter((write) => {
    if (write.isBuiltinOnly && subject.isCustom) return false;
    if ((write.method === 'POST' ? subject.createPath : subject.stored) === undefined) return false;
    if (write.name.startsWith('$') && !isJsonArray(dimension.grow(1))) return false;
    if (write.name.startsWith('apply') && dimension.path[1] === 'managedFields') return false;
    try {
      write.body(subject.object, dimension, dimension.grow(1));
      return true;
    } catch {
      // Protobuf cannot hold a value of the wrong type.
      return false;
    }
  });
}

const COUNT_MAX = 4_000_000;

/** The grown value whose body comes closest to the case's size without exceeding it. */
export function grownValue({ dimension, write, fill }: Case, object: JsonObject): Json {
  const wanted = write.bytesMax * fill;
  const bytesAt = (count: number): number =>
    write.body(object, dimension, dimension.grow(count)).length;
  const small = bytesAt(200);
  const large = bytesAt(400);
  // The body does not grow where the encoding drops the dimension.
  if (large <= small) return dimension.grow(400);
  let count = Math.min(COUNT_MAX, Math.max(1, Math.floor((wanted * 200) / (large - small))));
  for (;;) {
    const value = dimension.grow(count);
    const { length } = write.body(object, dimension, value);
    if (length <= wanted || count === 1) return value;
    count = Math.max(1, Math.floor((0.99 * count * wanted) / length));
  }
}

/** Another value of the same size, to replace the stored one. */
export function rearranged(value: Json): Json {
  if (isJsonArray(value)) return value.slice(1).reverse();
  return isJsonObject(value) ? Object.fromEntries(Object.entries(value).slice(1)) : value;
}
