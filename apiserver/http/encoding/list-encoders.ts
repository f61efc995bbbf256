/**
 * Encodes a list one item at a time, in each media type. The bytes are those of encoding the whole
 * document, but a client that does not read costs a few items and not the whole response (K20).
 */
import type { Work } from '../../../base/async/scheduler';
import { EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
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
  /** What the JSON of every item begins with, and `itemJson` leaves out. */
  readonly itemPrefix?: string;
  /** The compact JSON of one item, in pieces so that stored bytes are not copied. */
  readonly itemJson: (item: StoredObject) => readonly Uint8Array[];
  /** Returns the JSON of an item's metadata. Set only if the items have nothing else. */
  readonly metadataJson?: (item: StoredObject) => readonly Uint8Array[];
}

/** A list whose items are encoded on demand. */
export interface EncodedList {
  readonly start: Uint8Array;
  readonly separator?: Uint8Array;
  readonly item: (item: StoredObject, index: number) => readonly Uint8Array[];
  readonly end: Uint8Array;
  /** Bytes that were encoded in advance. */
  readonly bufferedBytes?: number;
}

/** A protobuf list up to this size is encoded once; the items beyond it twice. */
const PROTOBUF_BUFFER_BYTES = 2 * 1024 * 1024;

/** The protobuf sizes of partial metadata, which spare the next list its first pass. */
const metadataSizes = new WeakMap<StoredObject, number>();

/** Compact JSON. */
export function jsonList(list: ListDocument): EncodedList {
  const { head, itemsField, items, itemPrefix = '' } = list;
  const start = stringifyJson({ ...head, [itemsField]: [] }).slice(0, -']}'.length);
  return {
    start: utf8(items.length === 0 ? start : start + itemPrefix),
    separator: utf8(`,${itemPrefix}`),
    item: list.itemJson,
    end: utf8(']}\n'),
  };
}

/** JSON indented by two spaces. */
export function prettyJsonList(list: ListDocument): EncodedList {
  const { head, itemsField, items } = list;
  return {
    start: utf8(stringifyJson({ ...head, [itemsField]: [] }, 2).slice(0, -']\n}'.length)),
    separator: utf8(','),
    item: (item) => [
      utf8(`\n${stringifyJson(itemValue(list, item), 2)}`.replaceAll('\n', '\n    ')),
    ],
    end: utf8(items.length === 0 ? ']\n}\n' : '\n  ]\n}\n'),
  };
}

/** YAML. Each item is written as a list of one, which gives it the right indentation. */
export function yamlList(list: ListDocument): EncodedList {
  const { head, itemsField, items } = list;
  const label = `${itemsField}:\n`;
  return {
    start: utf8(stringifyYaml(head) + (items.length === 0 ? `${itemsField}: []\n` : label)),
    item: (item) => [
      utf8(stringifyYaml({ [itemsField]: [itemValue(list, item)] }).slice(label.length)),
    ],
    end: EMPTY_BYTES,
  };
}

/** Protobuf. Its envelope states the length first, so a first pass measures all items. */
export function* protobufList(list: ListDocument, types: BuiltinTypes): Work<EncodedList> {
  const writer = protobufListWriter(types, list.head);
  const { metadataJson } = list;
  const encode = (item: StoredObject): Uint8Array =>
    (metadataJson && writer.metadataItem(metadataJson(item))) ??
    writer.item(itemValue(list, item) as JsonObject);
  const sizes = metadataJson && metadataSizes;
  const buffered: Uint8Array[] = [];
  let bufferedBytes = 0;
  let itemsBytes = 0;
  for (const item of list.items) {
    yield;
    const knownBytes = itemsBytes > PROTOBUF_BUFFER_BYTES ? sizes?.get(item) : undefined;
    itemsBytes += knownBytes ?? 0;
    if (knownBytes !== undefined) continue;
    const bytes = encode(item);
    itemsBytes += bytes.length;
    if (itemsBytes > PROTOBUF_BUFFER_BYTES) {
      sizes?.set(item, bytes.length);
      continue;
    }
    buffered.push(bytes);
    bufferedBytes = itemsBytes;
  }
  return {
    start: writer.start(itemsBytes),
    item: (item, index) => [buffered[index] ?? encode(item)],
    end: writer.end(),
    bufferedBytes,
  };
}

function itemValue({ itemPrefix = '', itemJson }: ListDocument, item: StoredObject): Json {
  return parseTrustedJson(Buffer.concat([Buffer.from(itemPrefix), ...itemJson(item)]));
}
