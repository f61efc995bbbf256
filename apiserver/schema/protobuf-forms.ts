/**
 * Protobuf messages whose JSON is no object of their fields (K31): quantities, times, and what may
 * be one thing or another. Each reads its message and gives the JSON that Go prints for it;
 * undefined is Go's null, which is as good as absent.
 */
import type { ProtoReader } from '../../base/encoding/protobuf';
import { parseJson } from '../machinery/json';
import { JsonNumber, type Json } from '../machinery/object';
import { formatMicroTime, formatTime } from '../machinery/time';
import { jsonSchemaProps } from './decode';

/** Reads an ordinary message of this name. */
type MessageReader = (name: string, message: ProtoReader) => Json;

type Form = (message: ProtoReader, readMessage: MessageReader) => Json | undefined;

const forms: ReadonlyMap<string, Form> = new Map<string, Form>([
  ['Quantity', readQuantity],
  ['Time', (message) => readTime(message, formatTime)],
  ['MicroTime', (message) => readTime(message, formatMicroTime)],
  ['IntOrString', readIntOrString],
  ['ExtraValue', readItems],
  ['RawExtension', readRaw],
  ['FieldsV1', readRaw],
  ['JSON', readRaw],
  ['JSONSchemaPropsOrBool', readSchemaOrBool],
  ['JSONSchemaPropsOrArray', readSchemaOrSchemas],
  ['JSONSchemaPropsOrStringArray', readSchemaOrNames],
]);

/** The form of a message, by the last part of its name; undefined if it is an ordinary struct. */
export function formOf(message: string): Form | undefined {
  return forms.get(message.slice(message.lastIndexOf('.') + 1));
}

/** Whether a message has a form of its own. */
export function hasOwnForm(message: string): boolean {
  return formOf(message) !== undefined;
}

/** A field of int32 or int64, with all its digits. */
export function readInteger(message: ProtoReader): Json {
  const value = message.integer();
  return typeof value === 'bigint' ? new JsonNumber(value.toString()) : value;
}

function readQuantity(message: ProtoReader): Json {
  let text = '0';
  while (message.next()) {
    if (message.field === 1) text = message.text();
    else message.skip();
  }
  return text;
}

/** Go's zero time is an empty message. */
function readTime(
  message: ProtoReader,
  format: (wallMs: number, micros: number) => string,
): Json | undefined {
  let [seconds, nanos] = [0, 0];
  while (message.next()) {
    if (message.field === 1) seconds = Number(message.integer());
    else if (message.field === 2) nanos = Number(message.integer());
    else message.skip();
  }
  if (seconds === 0 && nanos === 0) return undefined;
  if (Math.abs(seconds) > secondsMax || nanos < 0 || nanos >= 1e9) {
    throw new RangeError(`Cannot decode a time: received ${seconds} s and ${nanos} ns since 1970`);
  }
  return format(seconds * 1000, nanos / 1000);
}

/** 9999-12-31T23:59:59Z: JSON has four digits for the year. */
const secondsMax = 253_402_300_799;

function readIntOrString(message: ProtoReader): Json {
  let [type, number, text]: [Json, Json, string] = [0, 0, ''];
  while (message.next()) {
    if (message.field === 1) type = readInteger(message);
    else if (message.field === 2) number = readInteger(message);
    else if (message.field === 3) text = message.text();
    else message.skip();
  }
  return type === 0 ? number : text;
}

function readItems(message: ProtoReader): Json {
  const items: string[] = [];
  while (message.next()) {
    if (message.field === 1) items.push(message.text());
    else message.skip();
  }
  return items;
}

/** Any JSON, as text. */
function readRaw(message: ProtoReader): Json | undefined {
  let value: Json | undefined;
  while (message.next()) {
    if (message.field !== 1) {
      message.skip();
      continue;
    }
    const parsed = parseJson(message.bytes());
    if (parsed.kind === 'invalid') {
      throw new RangeError(`Cannot decode a field of any JSON: ${parsed.message}`);
    }
    value = parsed.value;
  }
  return value;
}

function readSchemaOrBool(message: ProtoReader, readMessage: MessageReader): Json {
  let isAllowed = false;
  let schema: Json | undefined;
  while (message.next()) {
    if (message.field === 1) isAllowed = message.flag();
    else if (message.field === 2) schema = readMessage(jsonSchemaProps, message.message());
    else message.skip();
  }
  return schema ?? isAllowed;
}

function readSchemaOrSchemas(message: ProtoReader, readMessage: MessageReader): Json | undefined {
  let schema: Json | undefined;
  const schemas: Json[] = [];
  while (message.next()) {
    if (message.field === 1) schema = readMessage(jsonSchemaProps, message.message());
    else if (message.field === 2) schemas.push(readMessage(jsonSchemaProps, message.message()));
    else message.skip();
  }
  return schemas.length > 0 ? schemas : schema;
}

function readSchemaOrNames(message: ProtoReader, readMessage: MessageReader): Json | undefined {
  let schema: Json | undefined;
  const names: Json[] = [];
  while (message.next()) {
    if (message.field === 1) schema = readMessage(jsonSchemaProps, message.message());
    else if (message.field === 2) names.push(message.text());
    else message.skip();
  }
  return names.length > 0 ? names : schema;
}
