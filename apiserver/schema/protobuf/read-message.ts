/** Reads a protobuf message as the JSON object of the same Go value (K31). */
import { isJsonObject } from '../../machinery/json';
import { setField } from '../../../base/encoding/json-parser';
import type { Json, JsonObject } from '../../machinery/object';
import type { SizeBudget } from '../../machinery/size-budget';
import type { GoType, SliceType, StringMapType, StructType, UnionType } from '../go-types';
import { addZeroFields, isOmitted, zeroValue } from '../zero-values';
import { jsonInteger, readScalar } from './scalars';
import { FieldReader } from './codec';

/** Half of JSON's limit, because each message may be nested in a list. */
const MESSAGE_DEPTH_MAX = 500;

/** Reads a message. Unknown fields are dropped, as in Kubernetes. Throws on malformed input. */
export function readMessage(type: StructType, bytes: Uint8Array, budget?: SizeBudget): JsonObject {
  return new MessageReader(budget).struct(type, new FieldReader(bytes), {});
}

class MessageReader {
  readonly #budget: SizeBudget | undefined;
  #depth = 0;

  constructor(budget: SizeBudget | undefined) {
    this.#budget = budget;
  }

  struct(type: StructType, message: FieldReader, object: Record<string, Json>): JsonObject {
    if (++this.#depth > MESSAGE_DEPTH_MAX) throw new RangeError('exceeded max depth');
    while (message.next()) {
      const field = type.byNumber.get(message.number);
      if (field === undefined) continue;
      if (field.name === '') {
        this.#value(field.type, message, object);
        continue;
      }
      const earlier = object[field.name];
      const value = this.#value(field.type, message, earlier);
      if (earlier !== undefined || !isOmitted(field, value)) object[field.name] = value;
    }
    this.#depth--;
    return addZeroFields(type, object, this.#budget);
  }

  /** Reads one occurrence of a field. Lists, maps and structs add to what `earlier` ones gave. */
  #value(type: GoType, field: FieldReader, earlier?: Json): Json {
    if (type.kind === 'struct') return this.struct(type, field.message(), draftOf(earlier));
    if (type.kind === 'map') return this.#addEntry(type, field.message(), draftOf(earlier));
    if (type.kind === 'slice') return this.#addItems(type, field, (earlier ?? []) as Json[]);
    if (type.kind === 'union') return this.#union(type, field.message());
    return readScalar(type, field);
  }

  #addItems({ item, isWrapped }: SliceType, field: FieldReader, items: Json[]): Json {
    if (isWrapped) {
      const wrapper = field.message();
      while (wrapper.next()) if (wrapper.number === 1) items.push(this.#value(item, wrapper));
    } else if (item.kind === 'int32' || item.kind === 'int64') {
      for (const integer of field.integers()) items.push(jsonInteger(item.kind, integer));
    } else {
      items.push(this.#value(item, field));
    }
    return items;
  }

  #addEntry({ item }: StringMapType, entry: FieldReader, map: Record<string, Json>): Json {
    let key = '';
    let value: Json | undefined;
    while (entry.next()) {
      if (entry.number === 1) key = entry.string();
      else if (entry.number === 2) value = this.#value(item, entry);
    }
    setField(map, key, value ?? zeroValue(item));
    return map;
  }

  /** `{ 1: boolean, 2: schema }` or `{ 1: schema, 2: list }`. The second field wins. */
  #union({ schema, other }: UnionType, message: FieldReader): Json {
    const [firstType, secondType] = other.kind === 'bool' ? [other, schema] : [schema, other];
    let first: Json | undefined;
    let second: Json | undefined;
    while (message.next()) {
      if (message.number === 1) first = this.#value(firstType, message, first);
      else if (message.number === 2) second = this.#value(secondType, message, second);
    }
    return second ?? first ?? zeroValue(other);
  }
}

function draftOf(earlier: Json | undefined): Record<string, Json> {
  return isJsonObject(earlier) ? (earlier as Record<string, Json>) : {};
}
