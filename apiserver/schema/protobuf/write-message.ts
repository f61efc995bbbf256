/**
 * Writes a JSON object as the protobuf message of the same Go value, in the bytes that Kubernetes
 * writes (K31): fields in ascending order, map keys sorted, lists not packed, and every field that
 * is not nil, even at its zero value.
 */
import { listAt, objectAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import type { GoType, SliceType, StringMapType, StructType, UnionType } from '../go-types';
import { zeroValue } from '../zero-values';
import { writeScalar } from './scalars';
import { FieldWriter } from './codec';

/** Writes an object that is known to be of its type. */
export function writeMessage(type: StructType, object: JsonObject): Uint8Array {
  const out = new FieldWriter();
  new MessageWriter(out).struct(type, object);
  return out.finish();
}

class MessageWriter {
  readonly #out: FieldWriter;

  constructor(out: FieldWriter) {
    this.#out = out;
  }

  struct(struct: StructType, object: JsonObject): void {
    for (const [number, { name, type, isPointer }] of struct.byNumber) {
      const value = name === '' ? object : (object[name] ?? null);
      const canBeNil = isPointer || type.kind === 'bytes' || type.kind === 'slice';
      if (value !== null || !canBeNil) this.#value(number, type, value);
    }
  }

  #value(number: number, type: GoType, value: Json): void {
    const out = this.#out;
    if (type.kind === 'struct') out.message(number, () => this.struct(type, objectAt(value)));
    else if (type.kind === 'union') out.message(number, () => this.#union(type, value));
    else if (type.kind === 'map') this.#map(number, type, objectAt(value));
    else if (type.kind !== 'slice') writeScalar(out, number, type, value ?? zeroValue(type));
    else if (type.isWrapped) out.message(number, () => this.#items(1, type, value));
    else this.#items(number, type, value);
  }

  #items(number: number, type: SliceType, list: Json): void {
    for (const item of listAt(list)) this.#value(number, type.item, item);
  }

  #map(number: number, type: StringMapType, map: JsonObject): void {
    for (const key of Object.keys(map).sort()) {
      this.#out.message(number, () => {
        this.#out.string(1, key);
        this.#value(2, type.item, map[key] ?? null);
      });
    }
  }

  /** `{ 1: boolean, 2: schema }` or `{ 1: schema, 2: list }`. */
  #union({ schema, other }: UnionType, value: Json): void {
    if (other.kind === 'bool') {
      this.#value(1, other, value !== false);
      if (isJsonObject(value)) this.#value(2, schema, value);
    } else if (isJsonObject(value)) {
      this.#value(1, schema, value);
    } else {
      this.#value(2, other, value);
    }
  }
}
