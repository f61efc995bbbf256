/** Splits a manifest file into documents and parses them as the API server would. */
import type { Node } from 'yaml';
import type { Json } from '../../apiserver/machinery/object';
import { parseYaml } from '../../apiserver/machinery/yaml';
import { utf8 } from '../../base/encoding/bytes';
import { manifestError, type Locate } from './manifest';

/** A parsed document. */
export interface ManifestDocument {
  readonly value: Json;
  readonly locate: Locate;
}

/** The places before a document start marker, and after a document end marker. */
const BOUNDARY = /^(?=---(?:\s|$))|^(?<=^\.\.\.[ \t]*(?:#.*)?\n)/m;
const NO_CONTENT = /^(?:(?:%.*|(?:\.\.\.)?[ \t]*(?:#.*)?)(?:\n|$))*$/;

/** Returns the documents that are not empty. Throws a `CommandError` with the file and line. */
export function parseDocuments(file: string, content: string): readonly ManifestDocument[] {
  const documents: ManifestDocument[] = [];
  let linesSeen = 0;
  for (const text of content.replace(/\r\n?/g, '\n').split(BOUNDARY)) {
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
    const [duplicate] = parsed.duplicateFields;
    if (duplicate !== undefined) {
      throw manifestError(locate, duplicate, `duplicate field "${duplicate}"`);
    }
    if (parsed.value !== null) documents.push({ value: parsed.value, locate });
  }
  return documents;
}

/** The line of a field, or of its nearest ancestor that exists. Runs only to report an error. */
function lineOfField(text: string, field: string): number {
  const yaml = require('yaml') as typeof import('yaml');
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
