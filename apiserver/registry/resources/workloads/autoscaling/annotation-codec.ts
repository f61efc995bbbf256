/** Converts parts of a v2 autoscaler to and from the JSON in the annotations of its v1 form. */
import { listAt, objectAt, valueAt } from '../../../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../../../machinery/json';
import type { Json } from '../../../../machinery/object';
import { all, type Fill } from '../../defaults/fill';

/** How one value is converted. */
export interface Codec {
  readonly write: (value: Json) => Json;
  /** Undefined if the value has the wrong type. */
  readonly read: (value: Json) => Json | undefined;
}

/** A field of a v1 struct. */
export interface Member {
  readonly codec: Codec;
  /** Where it is in v2, if not under the same name. */
  readonly path?: readonly [string] | readonly [string, string];
  /** What Go writes when it is absent; without this, the field is left out. */
  readonly zero?: Json;
}

/** A value that is the same in both forms. */
export function plain(read: Codec['read']): Codec {
  return { write: (value) => value, read };
}

/** A list whose items are converted with `item`. */
export function listOf(item: Codec): Codec {
  return {
    write: (value) => listAt(value).map(item.write),
    read(value) {
      if (!isJsonArray(value)) return undefined;
      const items = value.map(item.read);
      return items.every((found) => found !== undefined) ? items : undefined;
    },
  };
}

/** A struct, written in the order of its members and read, as Go does, ignoring case. */
export function struct(members: Readonly<Record<string, Member>>, finish: Fill = all()): Codec {
  return {
    write(value) {
      const written: Record<string, Json | undefined> = {};
      for (const [name, { codec, path = [name], zero }] of Object.entries(members)) {
        const found = valueAt(value, ...path);
        written[name] = found === undefined ? zero : codec.write(found);
      }
      return written;
    },
    read(value) {
      if (!isJsonObject(value)) return undefined;
      const given = new Map(Object.keys(value).map((name) => [name.toLowerCase(), value[name]]));
      const result: Record<string, Json> = {};
      for (const [name, { codec, path, zero = null }] of Object.entries(members)) {
        const found = given.get(name.toLowerCase()) ?? zero;
        if (found === null) continue;
        const read = codec.read(found);
        if (read === undefined) return undefined;
        const [outer, inner] = path ?? [name];
        result[outer] = inner === undefined ? read : { ...objectAt(result, outer), [inner]: read };
      }
      return finish(result);
    },
  };
}
