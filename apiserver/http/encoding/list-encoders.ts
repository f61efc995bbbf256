/**
 * Encodes a list one item at a time, in each media type. The bytes are those of encoding the whole
 * document, but a client that does not read costs a few items and not the whole response (K20).
 */
import { utf8 } from '../../../base/encoding/bytes';
import { parseTrustedJson, stringifyJson } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import { stringifyYaml } from '../../machinery/yaml';
import { protobufListWriter, type BuiltinTypes } from '../../schema';
import type { StoredObject } from '../../storage';

/** A list or a Table, with its items still in their stored form. */
export interface ListDocument {
  /** All other fields, which precede the items. */
  readonly head: JsonObject;
  readonly itemsField: 'items' | 'rows';
  readonly items: readonly StoredObject[];
  /** The compact JSON of one item, in pieces so that stored bytes are not copied. */
  readonly itemJson: (item: StoredObject) => readonly Uint8Array[];
}

/** A list whose pieces are encoded as they are pulled. */
export interface EncodedList {
  readonly pieces: Iterable<Uint8Array>;
  /** Bytes that were encoded in advance. */
  readonly bufferedBytes: number;
}

/** A protobuf list up to this size is encoded once; the items beyond it twice. */
const PROTOBUF_BUFFER_BYTES = 2 * 1024 * 1024;
const COMMA = utf8(',');

/** Compact JSON. */
export function jsonList({ head, itemsField, items, itemJson }: ListDocument): EncodedList {
  function* pieces(): Generator<Uint8Array> {
    yield utf8(stringifyJson({ ...head, [itemsField]: [] }).slice(0, -']}'.length));
    for (const [i, item] of items.entries()) {
      if (i > 0) yield COMMA;
      yield* itemJson(item);
    }
    yield utf8(']}');
  }
  return { pieces: pieces(), bufferedBytes: 0 };
}

/** JSON indented by two spaces. */
export function prettyJsonList(list: ListDocument): EncodedList {
  const { head, itemsField, items } = list;
  function* pieces(): Generator<Uint8Array> {
    yield utf8(stringifyJson({ ...head, [itemsField]: [] }, 2).slice(0, -']\n}'.length));
    for (const [i, item] of items.entries()) {
      if (i > 0) yield COMMA;
      yield utf8(`\n${stringifyJson(itemValue(list, item), 2)}`.replaceAll('\n', '\n    '));
    }
    yield utf8(items.length === 0 ? ']\n}\n' : '\n  ]\n}\n');
  }
  return { pieces: pieces(), bufferedBytes: 0 };
}

/** YAML. Each item is written as a list of one, which gives it the right indentation. */
export function yamlList(list: ListDocument): EncodedList {
  const { head, itemsField, items } = list;
  const label = `${itemsField}:\n`;
  function* pieces(): Generator<Uint8Array> {
    yield utf8(stringifyYaml(head) + (items.length === 0 ? `${itemsField}: []\n` : label));
    for (const item of items) {
      yield utf8(stringifyYaml({ [itemsField]: [itemValue(list, item)] }).slice(label.length));
    }
  }
  return { pieces: pieces(), bufferedBytes: 0 };
}

/** Protobuf. Its envelope states the length first, so a first pass measures all items. */
export function protobufList(list: ListDocument, types: BuiltinTypes): EncodedList {
  const writer = protobufListWriter(types, list.head);
  const encode = (item: StoredObject): Uint8Array =>
    writer.item(itemValue(list, item) as JsonObject);
  const buffered: Uint8Array[] = [];
  let [bufferedBytes, itemsBytes] = [0, 0];
  for (const item of list.items) {
    const bytes = encode(item);
    itemsBytes += bytes.length;
    if (itemsBytes > PROTOBUF_BUFFER_BYTES) continue;
    buffered.push(bytes);
    bufferedBytes = itemsBytes;
  }
  function* pieces(): Generator<Uint8Array> {
    yield writer.start(itemsBytes);
    yield* buffered;
    for (const item of list.items.slice(buffered.length)) yield encode(item);
    yield writer.end();
  }
  return { pieces: pieces(), bufferedBytes };
}

function itemValue({ itemJson }: ListDocument, item: StoredObject): Json {
  return parseTrustedJson(Buffer.concat(itemJson(item)));
}
