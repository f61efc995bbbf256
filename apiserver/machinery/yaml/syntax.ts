/**
 * Parses YAML syntax into nodes with js-yaml 4. Like Kubernetes' parser, and unlike js-yaml 5 and
 * the `yaml` package, it accepts brackets and quotes that continue on a line without indentation.
 *
 * js-yaml 4 builds plain objects, which would lose duplicate keys and the difference between `on`
 * and `"on"`. So its listener replaces each finished value with an index into a table of nodes.
 * Indexes are unique and ascending, so as keys they keep every entry, in document order.
 */
import {
  loadAll,
  Schema,
  Type,
  YAMLException,
  type EventType,
  type State,
} from '../../../base/bundled/js-yaml';
import { lineOf } from '../../../base/encoding/text-file';
import { jsonDepthMax } from '../../../base/encoding/json-parser';
import { YamlError } from './error';

/** The tag of a scalar without quotes or an explicit tag. */
export const PLAIN_TAG = '?';
/** The tag of a quoted or block scalar without an explicit tag. */
const STRING_TAG = '!';

/** A scalar whose value is not resolved yet. */
export class YamlScalar {
  readonly kind = 'scalar';
  readonly tag: string;
  readonly text: string;

  constructor(tag: string, text: string) {
    this.tag = tag;
    this.text = text;
  }
}

/** A map's key and value, and the line on which the value starts. */
export type YamlEntry = readonly [key: YamlNode, value: YamlNode, line: number];

/** A node of a document. An alias of a collection is the same object as its anchor. */
export type YamlNode =
  | YamlScalar
  | { readonly kind: 'list'; readonly items: readonly YamlNode[] }
  | { readonly kind: 'map'; readonly entries: readonly YamlEntry[] };

/** The documented listener state, plus the fields that its typings omit. */
type ParserState = State & { readonly documents: readonly unknown[] };

const EMPTY = new YamlScalar(PLAIN_TAG, '');
const CONTROL = /(?![\t\n\r\x85])[\p{Cc}\ufffe\uffff]/u;

/** Returns the first document; like Kubernetes, ignores the rest. Throws a `YamlError`. */
export function parseFirstDocument(text: string): YamlNode {
  const [control] = CONTROL.exec(text) ?? [];
  if (control !== undefined) {
    throw new YamlError(`line ${lineOf(text, control)}: control characters are not allowed`);
  }
  return new TreeBuilder(text).build();
}

class TreeBuilder {
  readonly #text: string;
  readonly #table: unknown[] = [];
  /** The first line of each value in the table. */
  readonly #lines: number[] = [];
  /** For each unfinished node, the size of the table when the node began. */
  readonly #open: number[] = [];
  /** Undefined while a collection is being converted. */
  readonly #converted = new Map<object, YamlNode | undefined>();
  /** Set when the parser moves on to a second document. */
  #documents: readonly unknown[] | undefined;

  constructor(text: string) {
    this.#text = text;
  }

  build(): YamlNode {
    const options = {
      schema: this.#schema(),
      // The library also counts the innermost scalar, and its attempt to read a node as a key.
      maxDepth: jsonDepthMax + 2,
      listener: (event: EventType, state: State): void => this.#listen(event, state as ParserState),
    };
    try {
      this.#documents = loadAll(this.#text, null, options);
    } catch (error) {
      if (!(error instanceof YAMLException)) throw error;
      if (this.#documents === undefined) throw new YamlError(describe(error) + hintFor(this.#text));
    }
    return this.#nodeOf(this.#documents[0]);
  }

  /** Accepts every tag and resolves nothing. */
  #schema(): Schema {
    const scalar = (data: unknown, tag = PLAIN_TAG): YamlScalar => {
      const node = this.#nodeOf(data);
      return new YamlScalar(tag, node.kind === 'scalar' ? node.text : '');
    };
    return new Schema({
      implicit: [new Type(PLAIN_TAG, { kind: 'scalar', construct: scalar })],
      explicit: [
        new Type('', { kind: 'scalar', multi: true, construct: scalar }),
        new Type('', { kind: 'sequence', multi: true }),
        new Type('', { kind: 'mapping', multi: true }),
      ],
    });
  }

  #listen(event: EventType, state: ParserState): void {
    if (state.documents.length > 0) this.#documents = state.documents;
    if (event === 'open') {
      this.#open.push(this.#table.length);
      return;
    }
    const firstChild = this.#open.pop() ?? 0;
    if (state.result === null) return;
    // The parser is at the end of the node by now; a collection starts where its first child does.
    this.#lines.push(this.#lines[firstChild] ?? state.line + 1);
    let value = this.#valueOf(state.result);
    if (state.kind === 'scalar' && state.position >= state.length) value = this.#atEnd(value);
    state.result = this.#table.push(value) - 1;
  }

  /** The library appends a missing final newline, which must not end up in a block scalar. */
  #atEnd(value: unknown): unknown {
    const node = this.#nodeOf(value);
    const trailing = this.#text.slice(this.#text.trimEnd().length);
    if (node.kind !== 'scalar' || /[\r\n]/.test(trailing)) return value;
    return new YamlScalar(node.tag, node.text.replace(/\n$/, ''));
  }

  #valueOf(result: unknown): unknown {
    return typeof result === 'number' ? this.#table[result] : result;
  }

  #nodeOf(result: unknown): YamlNode {
    const value = this.#valueOf(result);
    if (value instanceof YamlScalar) return value;
    if (typeof value === 'string') return new YamlScalar(STRING_TAG, value);
    if (typeof value !== 'object' || value === null) return EMPTY;
    const known = this.#converted.get(value);
    if (known !== undefined) return known;
    if (this.#converted.has(value)) throw new YamlError('an anchor value contains itself');
    this.#converted.set(value, undefined);
    const node: YamlNode = Array.isArray(value)
      ? { kind: 'list', items: value.map((item) => this.#nodeOf(item)) }
      : { kind: 'map', entries: this.#entriesOf(value) };
    this.#converted.set(value, node);
    return node;
  }

  #entriesOf(map: object): readonly YamlEntry[] {
    const entries: YamlEntry[] = [];
    for (const [index, value] of Object.entries(map)) {
      if (index === 'null') throw new YamlError('a map key is missing');
      const node = this.#nodeOf(value);
      const line = this.#lines[Number(node.kind === 'scalar' ? index : value)] ?? 0;
      entries.push([this.#nodeOf(Number(index)), node, line]);
    }
    return entries;
  }
}

/** Leaves out the library's excerpt of the text, which may hold a secret. */
function describe({ reason, mark }: YAMLException): string {
  return reason.includes('maxDepth') ? 'exceeded max depth' : `line ${mark.line + 1}: ${reason}`;
}

/** Names the usual leftovers of pasting from a web page, which the library's reasons do not. */
function hintFor(text: string): string {
  if (text.startsWith('```')) return ' (remove the Markdown fence)';
  return text.includes('\xa0') ? ` (line ${lineOf(text, '\xa0')} has a non-breaking space)` : '';
}
