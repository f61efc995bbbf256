/** Summarizes a program's state, so that members can compare theirs (R97). */
import { utf8 } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { isJsonLike } from './value-codec';

export interface StateDigest {
  /** A hash of the JSON values that ignores key order: `restore` may build objects differently. */
  readonly hash: number;
  /** A state with copies has more objects than an equal one with shared references. */
  readonly objects: number;
}

/** Throws a `TypeError` unless the state is like JSON. Members of all releases must agree on it. */
export function digestState(state: unknown): StateDigest {
  if (!isJsonLike(state)) throw new TypeError('the state is no longer a JSON value');
  const seen = new Map<object, string>();
  const textOf = (value: unknown): string => {
    if (typeof value !== 'object' || value === null) return JSON.stringify(value);
    let text = seen.get(value);
    if (text === undefined) {
      const parts = Array.isArray(value)
        ? value.map(textOf)
        : Object.entries(value)
            .filter(([, child]) => child !== undefined)
            .map(([key, child]) => `${textOf(key)}:${textOf(child)}`)
            .sort();
      text = `${Array.isArray(value) ? '[' : '{'}${crc32(utf8(parts.join()))}`;
      seen.set(value, text);
    }
    return text;
  };
  const hash = crc32(utf8(textOf(state)));
  return { hash, objects: seen.size };
}
