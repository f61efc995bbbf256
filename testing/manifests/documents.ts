/** Splits a manifest file into documents and parses them as kubectl does. */
import type { Node } from 'yaml';
import { parseJsonText } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import { parseYaml } from '../../apiserver/machinery/yaml';
import { utf8 } from '../../base/encoding/bytes';
import { manifestError, type Locate } from './manifest';

export interface ManifestDocument {
  readonly value: Json;
  readonly locate: Locate;
}

/** kubectl's separator, which unlike YAML's marker may have a comment right after it. */
const SEPARATOR = /(?<=^|\n)---[^\S\n]*(?:#[^\n]*)?(?=\n|$)/g;
/** The places before a document start marker, and after a document end marker. */
const BOUNDARY = /^(?=---(?:\s|$))|^(?<=^\.\.\.[ \t]*(?:#.*)?\n)/m;
const NO_CONTENT = /^(?:(?:%.*|(?:\.\.\.)?[ \t]*(?:#.*)?)(?:\n|$))*$/;
const OBJECT_FIELDS = ['apiVersion', 'kind', 'metadata'];

/** Returns the documents that are not empty. Throws a `CommandError` with the file and line. */
export function parseDocuments(file: string, content: string): readonly ManifestDocument[] {
  const documents: ManifestDocument[] = [];
  let linesSeen = 0;
  for (const text of splitDocuments(content)) {
    const offset = linesSeen;
    linesSeen += text.split('\n').length - 1;
    if (NO_CONTENT.test(text)) continue;
    const locate: Locate = (field) => `${file}:${offset + lineOfField(text, field)}`;
    const parsed = parseYaml(utf8(text), Infinity);
    if (parsed.kind === 'invalid') {
      const message = parsed.message.replace(/(?<=\bline )\d+/g, (n) => String(offset + Number(n)));
      const [prefix = '', line = offset + 1] = /^yaml: line (\d+): /.exec(message) ?? [];
      throw manifestError(() => `${file}:${line}`, '', message.slice(prefix.length));
    }
    // The last value of a repeated key wins, but here kubectl would drop a whole object.
    if (OBJECT_FIELDS.every((field) => parsed.duplicateFields.includes(field))) {
      const problem = 'duplicate field "apiVersion": is a "---" missing between two objects?';
      throw manifestError(locate, 'apiVersion', problem);
    }
    if (parsed.value !== null) documents.push({ value: parsed.value, locate });
  }
  return documents;
}

/** The parts have all lines of the content. Concatenated files may each have a byte order mark. */
function splitDocuments(content: string): readonly string[] {
  return content
    .replace(/\r\n?/g, '\n')
    .replaceAll('\n\ufeff', '\n')
    .replace(SEPARATOR, '---')
    .split(BOUNDARY)
    .flatMap((text) => [...splitJsonStream(text)]);
}

/** JSON values need no separator. Whatever follows the last one is read as YAML. */
function* splitJsonStream(text: string): Generator<string> {
  const [lead] = /^(?:---\n)?\s*(?=\{)/.exec(text) ?? [];
  let rest = text.slice(lead?.length);
  if (lead !== undefined) yield lead;
  for (let end = jsonValueEnd(rest); lead !== undefined && end > 0; end = jsonValueEnd(rest)) {
    yield rest.slice(0, end);
    rest = rest.slice(end);
  }
  yield rest;
}

/** Where the next value starts, or 0 if the text is not a JSON value followed by something else. */
function jsonValueEnd(text: string): number {
  const parsed = parseJsonText(text);
  if (parsed.kind === 'parsed' || !parsed.message.endsWith('after top-level value')) return 0;
  return parsed.offset;
}

/** The line of a field, or of its nearest ancestor that exists. Runs only to report an error. */
export function lineOfField(text: string, field: string): number {
  const yaml = require('../../base/bundled/yaml') as typeof import('../../base/bundled/yaml');
  const lineCounter = new yaml.LineCounter();
  let node: Node | null = yaml.parseDocument(text, { lineCounter }).contents;
  let offset = node?.range?.[0] ?? 0;
  // Keys may contain dots, so the path is matched by prefix and not split.
  let rest = `${field.replace(/\[([^\]]*)\]/g, '.$1')}.`;
  while (yaml.isCollection(node)) {
    const children: readonly Child[] = node.items.map((item, index) =>
      yaml.isPair<Node, Node>(item)
        ? { name: String(item.key.toJSON()), start: item.key, value: item.value }
        : { name: String(index), start: item as Node, value: item as Node },
    );
    const named = children.findLast(({ name }) => rest.startsWith(`${name}.`));
    // Type errors name no index, which leaves no doubt in a list of one.
    const child = named ?? (yaml.isSeq(node) && children.length === 1 ? children[0] : undefined);
    if (child === undefined) break;
    if (child === named) rest = rest.slice(child.name.length + 1);
    offset = child.start.range?.[0] ?? offset;
    node = child.value;
  }
  return lineCounter.linePos(offset).line;
}

interface Child {
  readonly name: string;
  readonly start: Node;
  readonly value: Node | null;
}
