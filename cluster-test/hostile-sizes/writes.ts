/** The requests that write a grown value: each verb, in each encoding. */
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { yamlBytesMax } from '../../apiserver/machinery/yaml/parse';
import { DEFAULT_API_SERVER_LIMITS } from '../../apiserver/limits';
import { types } from '../../apiserver/registry/resources/validation/test-support/judge';
import { encodeProtobuf, PROTOBUF_TYPE } from '../../apiserver/schema';
import { PATCH_HEADERS } from '../differential/apiserver/cases/case';
import { asJsonPatch, asMergePatch, mutate } from '../differential/apiserver/cases/mutations';
import { REPEAT_MARK, type Dimension, type Path } from './dimensions';

/** A way to send a change. */
export interface Write {
  readonly name: string;
  readonly method: 'POST' | 'PUT' | 'PATCH';
  readonly contentType: string;
  readonly isBuiltinOnly: boolean;
  readonly bytesMax: number;
  /** The body that gives `object` this value at the dimension's place. */
  body(object: JsonObject, dimension: Dimension, value: Json): Uint8Array;
}

type Document = (object: JsonObject, dimension: Dimension, value: Json) => Json;

const { requestBodyBytesMax, jsonPatchOperationsMax } = DEFAULT_API_SERVER_LIMITS;
const REPEATS = new RegExp(`${REPEAT_MARK}\\d+`, 'g');

const whole: Document = (object, { path }, value) => mutate(object, { path, value }) ?? null;
const merge: Document = (object, { path }, value) => asMergePatch(object, { path, value });

/** Puts a directive beside the list, in place of a change of it. */
function directive(name: string): Document {
  return (object, { path, mergeKey }, value) => {
    const keyOf = (item: Json): Json =>
      mergeKey !== undefined && isJsonObject(item) ? { [mergeKey]: item[mergeKey] } : item;
    const beside = [...path.slice(0, -1), `${name}/${String(path.at(-1))}`];
    const patch = asMergePatch(object, { path, value });
    return (
      mutate(patch, { path: beside, value: isJsonArray(value) ? value.map(keyOf) : value }) ?? null
    );
  };
}

/** One operation at the outermost place that the object lacks, or else at `path`. */
function added(object: Json, path: Path, value: Json): readonly Json[] {
  const valueAt = (root: Json | undefined, steps: Path): Json | undefined =>
    steps.reduce((at, step) => (at as JsonObject | undefined)?.[step], root);
  const missing = path.findIndex(
    (_, index) => valueAt(object, path.slice(0, index + 1)) === undefined,
  );
  const outer = missing === -1 ? path : path.slice(0, missing + 1);
  return asJsonPatch({ path: outer, value: valueAt(mutate(object, { path, value }), outer) });
}

/** An operation for each item or field, of which every third is then copied or moved. */
const operations: Document = (object, { path }, value) => {
  if (!isJsonArray(value) && !isJsonObject(value)) return added(object, path, value);
  const each = Object.entries(value).slice(0, jsonPatchOperationsMax - 1);
  return [
    ...added(object, path, isJsonArray(value) ? [] : {}),
    ...each.map(([name, item], index) => {
      const [operation] = asJsonPatch({
        path: [...path, isJsonArray(value) ? 0 : name],
        value: item,
      });
      const op = isJsonArray(value) && index % 3 === 2 ? ['copy', 'move'][index % 2] : 'add';
      return { ...operation, op, from: operation?.['path'] };
    }),
  ];
};

function json(document: Json): string {
  return JSON.stringify(document).replace(REPEATS, '');
}

const ENCODINGS = {
  json: (document: Json) => Buffer.from(json(document)),
  // The comment keeps the server from taking it for JSON.
  yaml: (document: Json) => Buffer.from(`#\n${json(document)}`),
  protobuf: (document: Json) => encodeProtobuf(types, document as JsonObject),
};

type Row = readonly [
  name: string,
  method: Write['method'],
  contentType: string,
  encoding: keyof typeof ENCODINGS,
  document: Document,
];

const { apply, strategic, json: jsonPatch, merge: mergePatch } = PATCH_HEADERS;

const ROWS: readonly Row[] = [
  ...(['POST', 'PUT'] as const).flatMap((method): Row[] => [
    [`${method} of JSON`, method, 'application/json', 'json', whole],
    [`${method} of YAML`, method, 'application/yaml', 'yaml', whole],
    [`${method} of protobuf`, method, PROTOBUF_TYPE, 'protobuf', whole],
  ]),
  ['apply of JSON', 'PATCH', apply['content-type'], 'json', whole],
  ['apply of YAML', 'PATCH', apply['content-type'], 'yaml', whole],
  ['merge patch', 'PATCH', mergePatch['content-type'], 'json', merge],
  ['strategic patch', 'PATCH', strategic['content-type'], 'json', merge],
  ['$setElementOrder', 'PATCH', strategic['content-type'], 'json', directive('$setElementOrder')],
  [
    '$deleteFromPrimitiveList',
    'PATCH',
    strategic['content-type'],
    'json',
    directive('$deleteFromPrimitiveList'),
  ],
  [
    'JSON patch',
    'PATCH',
    jsonPatch['content-type'],
    'json',
    (object, { path }, value) => added(object, path, value),
  ],
  ['JSON patch operations', 'PATCH', jsonPatch['content-type'], 'json', operations],
];

export const WRITES: readonly Write[] = ROWS.map(
  ([name, method, contentType, encoding, document]) => ({
    name,
    method,
    contentType,
    isBuiltinOnly: encoding === 'protobuf' || contentType === strategic['content-type'],
    bytesMax: encoding === 'yaml' ? yamlBytesMax : requestBodyBytesMax,
    body: (object, dimension, value) => ENCODINGS[encoding](document(object, dimension, value)),
  }),
);
