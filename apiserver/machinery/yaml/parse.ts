/** Converts YAML to the JSON value that Kubernetes would make of it, with bounded work. */
import { decodeTextFile, TextEncodingError } from '../../../base/encoding/text-file';
import { goQuote } from '../go-quote';
import { parseJsonText, type JsonParseResult } from '../json';
import { fieldPath, jsonDepthMax, numberOf, setField } from '../../../base/encoding/json-parser';
import type { Json } from '../object';
import { YamlError } from './error';
import { keyName, resolvePlain, resolveTagged, type ScalarValue } from './scalars';
import { parseFirstDocument, PLAIN_TAG, type YamlNode, type YamlScalar } from './syntax';

/** Other requests wait while YAML is parsed. kubectl, Helm and client libraries send JSON. */
export const yamlBytesMax = 1024 * 1024;

/** With its aliases expanded, a document may be about as large as the largest JSON request. */
const EXPANDED_BYTES_MAX = 3 * yamlBytesMax;
/** What a node takes in JSON beside its text: quotes or brackets, and a separator. */
const NODE_BYTES = 3;
/** Kubernetes allows 99 % of a document's nodes to come from aliases. */
const EXPANSION_FACTOR_MAX = 100;
/** Without aliases, a document counts at most this many bytes per character of its text. */
const PLAIN_GROWTH_MAX = 5;
const DUPLICATES_MAX = 100;

/** Parses the first document of a YAML text. */
export function parseYaml(bytes: Uint8Array, bytesMax = yamlBytesMax): JsonParseResult {
  try {
    const text = decodeTextFile(bytes);
    // All JSON is YAML, and the JSON parser is much faster.
    const json = text.startsWith('{') ? parseJsonText(text) : undefined;
    if (json?.kind === 'parsed') return json;
    if (bytes.length > bytesMax) {
      throw new YamlError(`limit is ${bytesMax} bytes, received ${bytes.length}: send JSON`);
    }
    const root = parseFirstDocument(text);
    checkExpansion(root, text.length);
    const converter = new JsonConverter();
    const value = converter.convert(root);
    const { duplicateFields, duplicateErrors } = converter;
    return { kind: 'parsed', value, duplicateFields, duplicateErrors };
  } catch (error) {
    if (!(error instanceof YamlError || error instanceof TextEncodingError)) throw error;
    return { kind: 'invalid', message: `yaml: ${error.message}`, offset: 0 };
  }
}

/** Walks the document as if its aliases were expanded, and stops at the first limit. */
function checkExpansion(root: YamlNode, textLength: number): void {
  const seen = new Set<YamlNode>();
  let bytes = 0;
  let expanded = 0;
  let written = 0;
  const visit = (node: YamlNode, depth: number, isInAlias: boolean): void => {
    bytes += NODE_BYTES + (node.kind === 'scalar' ? node.text.length : 0);
    expanded++;
    if (!isInAlias) written++;
    if (bytes > EXPANDED_BYTES_MAX && bytes <= PLAIN_GROWTH_MAX * textLength) {
      throw new YamlError(
        `document is too large: the limit is ${EXPANDED_BYTES_MAX} bytes as JSON`,
      );
    }
    if (bytes > EXPANDED_BYTES_MAX || expanded > EXPANSION_FACTOR_MAX * written) {
      throw new YamlError('document contains excessive aliasing');
    }
    if (node.kind === 'scalar') return;
    if (depth > jsonDepthMax) throw new YamlError('exceeded max depth');
    const isAlias = seen.has(node);
    seen.add(node);
    if (node.kind === 'list') {
      for (const item of node.items) visit(item, depth + 1, isAlias);
      return;
    }
    for (const [key, value] of node.entries) {
      visit(key, depth + 1, isAlias);
      visit(value, depth + 1, isAlias);
    }
  };
  visit(root, 1, false);
}

class JsonConverter {
  readonly duplicateFields: string[] = [];
  /** Kubernetes also reports a key that overrides a merged one. */
  readonly duplicateErrors: string[] = [];
  readonly #path: (string | number)[] = [];

  convert(node: YamlNode): Json {
    if (node.kind === 'scalar') return jsonScalar(node);
    if (node.kind === 'list') return node.items.map((item, index) => this.#child(index, item));
    const object: Record<string, Json> = {};
    this.#assign(object, node);
    return object;
  }

  #child(step: string | number, node: YamlNode): Json {
    this.#path.push(step);
    const value = this.convert(node);
    this.#path.pop();
    return value;
  }

  /** As in Kubernetes, and against the YAML specification, `<<` overwrites the keys before it. */
  #assign(object: Record<string, Json>, map: YamlNode): void {
    if (map.kind !== 'map') {
      throw new YamlError('map merge requires map or sequence of maps as the value');
    }
    const names = new Set<string>();
    for (const [key, value, line] of map.entries) {
      if (key.kind !== 'scalar') throw new YamlError('a map key is not a scalar');
      if (key.text === '<<' && (key.tag === PLAIN_TAG || key.tag.endsWith(':merge'))) {
        const sources = value.kind === 'list' ? value.items.toReversed() : [value];
        for (const source of sources) this.#assign(object, source);
        continue;
      }
      const name = keyName(resolve(key));
      if (names.has(name) && this.duplicateFields.length < DUPLICATES_MAX) {
        this.duplicateFields.push(fieldPath([...this.#path, name]));
      }
      if (Object.hasOwn(object, name) && this.duplicateErrors.length < DUPLICATES_MAX) {
        this.duplicateErrors.push(`line ${line}: key ${goQuote(name)} already set in map`);
      }
      names.add(name);
      setField(object, name, this.#child(name, value));
    }
  }
}

function resolve({ tag, text }: YamlScalar): ScalarValue {
  return tag === PLAIN_TAG ? resolvePlain(text) : resolveTagged(tag, text);
}

function jsonScalar(scalar: YamlScalar): Json {
  const value = resolve(scalar);
  if (typeof value === 'bigint') return numberOf(value.toString(), true);
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throw new YamlError(`JSON has no value for ${scalar.text}; put it in quotes`);
  }
  return value;
}
