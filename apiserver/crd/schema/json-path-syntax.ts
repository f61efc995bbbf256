/**
 * Parses the JSONPath of a printer column. k8s puts the path between braces, and reads it as a
 * template of client-go's util/jsonpath. That dialect has rules of its own:
 *
 *   - A name in brackets is read as a path, so `['a.b']` is `.a.b`, and `['a\.b']` is one name.
 *   - Brackets end at the first `]`, and are split at every comma, also inside quotes.
 *   - `[]` is `[0]`. Spaces, `@` and `$` between steps mean nothing.
 *   - A literal or a bare word is a step too, so both sides of a comparison are paths.
 */
import { JsonNumber, type Json } from '../../machinery/object';

/** One step of a path. */
export type Step =
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'children' | 'descendants' | 'word' }
  | { readonly kind: 'literal'; readonly value: Json }
  | { readonly kind: 'union'; readonly parts: readonly Path[] }
  | { readonly kind: 'exists'; readonly path: Path }
  | Slice
  | Comparison;

export type Path = readonly Step[];

/** Items of a list. A negative index counts from the end. */
export interface Slice {
  readonly kind: 'slice';
  readonly start: number;
  readonly end: number | 'afterStart' | 'length';
  readonly stride: number;
}

/** The items of a list for which a comparison holds. The operator may be an unknown one. */
export interface Comparison {
  readonly kind: 'comparison';
  readonly left: Path;
  readonly operator: string;
  readonly right: Path;
}

class PathMistake extends Error {
  override readonly name = 'PathMistake';
}

/** The path, then any others that its own braces open, as in `.a}{.b`. Undefined if invalid. */
export function parsePaths(text: string): readonly [Path, ...Path[]] | undefined {
  try {
    return new Parser(text, false).paths();
  } catch (error) {
    if (error instanceof PathMistake) return undefined;
    throw error;
  }
}

/** Whether the text is an integer that Go's int64 holds. */
export function isInt64(text: string): boolean {
  return /^[-+]?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);
}

const IGNORED = /[ @$]+/y;
const NAME = /(?:\\.|[^ \t\r\n.,[\]$@{}])*/suy;
const WORD = /[\p{L}_][^ \t\r\n.,[\]$@{}]*/uy;
const NUMBER = /[-+\p{Nd}][.\p{Nd}]*/uy;
const QUOTED = /(["'])[^\n]*?(?<!\\)\1/y;
const BRACKETS = /\[[^\]\n]*\]/y;
/** Only the first quoted string may contain a `)`. */
const FILTER = /\[\?\([^"')\n]*(?:(["'])(?:(?!\1)[^\n]|(?<=\\)\1)*(?<!\\)\1[^)\n]*)?\)\]/y;

class Parser {
  readonly #text: string;
  readonly #isInFilter: boolean;
  #at = 0;

  constructor(text: string, isInFilter: boolean) {
    this.#text = `${text}}`;
    this.#isInFilter = isInFilter;
  }

  paths(): readonly [Path, ...Path[]] {
    const paths: [Path, ...Path[]] = [this.#path()];
    while (this.#take(/[^{]*\{/y) !== undefined) paths.push(this.#path());
    return paths;
  }

  #path(): Path {
    const steps: Step[] = [];
    for (this.#take(IGNORED); this.#take(/\}/y) === undefined; this.#take(IGNORED)) {
      steps.push(...this.#steps(steps.at(-1)));
    }
    return steps;
  }

  #steps(previous: Step | undefined): Path {
    if (this.#take(/\.\./y) !== undefined) {
      if (previous?.kind === 'descendants') throw new PathMistake();
      const hasName = this.#take(/(?=[\p{L}\p{Nd}_])/uy) !== undefined;
      return [{ kind: 'descendants' }, ...(hasName ? [this.#field()] : [])];
    }
    if (this.#take(/\./y) !== undefined) return [this.#field()];
    if (this.#text.startsWith('[?(', this.#at)) return [this.#filter()];
    const brackets = this.#take(BRACKETS);
    if (brackets !== undefined) return this.#brackets(brackets.slice(1, -1));
    const quoted = this.#take(QUOTED);
    if (quoted !== undefined) return [{ kind: 'literal', value: unquote(quoted) }];
    const number = this.#take(NUMBER);
    if (number !== undefined) return [{ kind: 'literal', value: numberOf(number) }];
    const word = this.#need(WORD);
    const isBoolean = word === 'true' || word === 'false';
    return [isBoolean ? { kind: 'literal', value: word === 'true' } : { kind: 'word' }];
  }

  #field(): Step {
    const name = this.#need(NAME);
    return name === '*' ? { kind: 'children' } : { kind: 'field', name: name.replaceAll('\\', '') };
  }

  #brackets(text: string): Path {
    if (text.includes(',')) {
      const parts = text.split(',').map((part) => this.#inner(`[${part.replace(/^ +| +$/g, '')}]`));
      return [{ kind: 'union', parts }];
    }
    const name = /^'([^']*)'$/.exec(text)?.[1];
    return name === undefined ? [sliceOf(text === '*' ? ':' : text)] : this.#inner(`.${name}`);
  }

  #filter(): Step {
    // Each level would rescan all that the outer one scans. In k8s only a stray quote nests them.
    if (this.#isInFilter) throw new PathMistake();
    const text = this.#need(FILTER).slice('[?('.length, -')]'.length);
    const [, left = '', operator, right = ''] = /^([^!<>=]+)([!<>=]+)(.+)$/s.exec(text) ?? [];
    const side = (part: string): Path => this.#inner(part, true);
    if (operator === undefined) return { kind: 'exists', path: side(text) };
    return { kind: 'comparison', left: side(left), operator, right: side(right) };
  }

  #inner(text: string, isInFilter = this.#isInFilter): Path {
    return new Parser(text, isInFilter).paths()[0];
  }

  #take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #need(pattern: RegExp): string {
    const found = this.#take(pattern);
    if (found === undefined) throw new PathMistake();
    return found;
  }
}

function sliceOf(text: string): Slice {
  const parts = text.split(':');
  const isIndex = (part: string): boolean => part === '' || (part[0] !== '+' && isInt64(part));
  if (parts.length > 3 || !parts.every(isIndex)) throw new PathMistake();
  const [start = '', end, stride = ''] = parts;
  return {
    kind: 'slice',
    start: Number(start),
    end: end === undefined ? 'afterStart' : end === '' ? 'length' : Number(end),
    stride: stride === '' ? 1 : Number(stride),
  };
}

/** Keeps the text, because `1.0` is no integer to a comparison. */
function numberOf(text: string): JsonNumber {
  if (!Number.isFinite(Number(text))) throw new PathMistake();
  return new JsonNumber(text);
}

const ESCAPE =
  /((?:\\x[\da-fA-F]{2}|\\[0-3][0-7]{2})+)|\\(u[\da-fA-F]{4}|U[\da-fA-F]{8})|\\.?|["']/gs;
const CONTROLS: Readonly<Record<string, string>> = {
  '\\a': '\x07',
  '\\b': '\b',
  '\\f': '\f',
  '\\n': '\n',
  '\\r': '\r',
  '\\t': '\t',
  '\\v': '\v',
  '\\\\': '\\',
};

/** Reads a string with Go's escapes, in either kind of quotes. */
function unquote(quoted: string): string {
  const quote = quoted.charAt(0);
  return quoted.slice(1, -1).replace(ESCAPE, (found, bytes?: string, unicode?: string) => {
    if (bytes !== undefined) {
      const codes = bytes.split('\\').slice(1);
      const values = codes.map((code) => Number(code.startsWith('x') ? `0${code}` : `0o${code}`));
      return new TextDecoder().decode(Uint8Array.from(values));
    }
    if (unicode !== undefined) {
      const code = Number.parseInt(unicode.slice(1), 16);
      if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) throw new PathMistake();
      return String.fromCodePoint(code);
    }
    if (found === `\\${quote}`) return quote;
    const text = found === quote || found.startsWith('\\') ? CONTROLS[found] : found;
    if (text === undefined) throw new PathMistake();
    return text;
  });
}
