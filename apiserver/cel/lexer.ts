/** Splits a CEL expression into tokens, and decodes its string and bytes literals. */
import { ExpressionError, type Dialect } from './syntax';

/** A token. Numbers stay text, because their range depends on the sign before them. */
export interface Token {
  readonly kind: 'symbol' | 'name' | 'int' | 'uint' | 'double' | 'quoted' | 'end';
  readonly text: string;
  readonly start: number;
  /** The value of a quoted literal. */
  readonly value?: string | Uint8Array;
}

const IGNORED = /[ \t\r\n\f]+|\/\/[^\n]*/y;
const OPENING_QUOTE = /(b?)(r?)('''|"""|'|")/iy;
const PATTERNS = [
  ['double', /\d*\.\d+([eE][-+]?\d+)?|\d+[eE][-+]?\d+/y],
  ['uint', /(0x[\da-f]+|\d+)u/iy],
  ['int', /0x[\da-f]+|\d+/iy],
  ['symbol', /[=!<>]=|&&|\|\||[-+*/%<>!?:.,()[\]{}]|(in|true|false|null)\b/y],
  ['name', /\w+/y],
] as const;

const ESCAPE = /(\\(?:[xX][\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|[0-3][0-7]{2}|[^]))/;
const CONTROL_CODES: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  t: 9,
  n: 10,
  v: 11,
  f: 12,
  r: 13,
};

/** Returns the first token at or after `from`. Throws an {@link ExpressionError}. */
export function readToken(source: string, from: number, dialect: Dialect): Token {
  let start = from;
  while (matchAt(IGNORED, source, start) !== null) start = IGNORED.lastIndex;
  if (start >= source.length) return { kind: 'end', text: '<EOF>', start };
  const opening = matchAt(OPENING_QUOTE, source, start);
  if (opening !== null) return readQuoted(source, opening, dialect);
  for (const [kind, pattern] of PATTERNS) {
    const match = matchAt(pattern, source, start);
    if (match !== null) return { kind, text: match[0], start };
  }
  throw unrecognized(source.charAt(start), start);
}

function matchAt(pattern: RegExp, source: string, index: number): RegExpExecArray | null {
  pattern.lastIndex = index;
  return pattern.exec(source);
}

function readQuoted(source: string, opening: RegExpExecArray, dialect: Dialect): Token {
  const [prefix, bytesMark, rawMark, quote = ''] = opening;
  const { index: start } = opening;
  const isBytes = bytesMark !== '';
  const isRaw = rawMark !== '';
  const canEscapeQuote = !isRaw || dialect === 'legacy';
  let end = start + prefix.length;
  while (!source.startsWith(quote, end)) {
    const character = source.charAt(end);
    const isLineEnd = quote.length === 1 && (character === '\n' || character === '\r');
    if (character === '' || isLineEnd) throw unrecognized(source.slice(start, end), start);
    end += character === '\\' && canEscapeQuote ? 2 : 1;
  }
  const body = source.slice(start + prefix.length, end).replace(/\r\n?/g, '\n');
  const bytes = isRaw ? Buffer.from(body) : unescaped(body, dialect, { isBytes, start });
  const value = isBytes ? Uint8Array.from(bytes) : bytes.toString('utf8');
  return { kind: 'quoted', text: source.slice(start, end + quote.length), start, value };
}

/** A numeric escape is a byte in a bytes literal, and a code point in a string. */
function unescaped(
  body: string,
  dialect: Dialect,
  { isBytes, start }: { readonly isBytes: boolean; readonly start: number },
): Buffer {
  const parts = body.split(ESCAPE).map((part) => {
    if (!part.startsWith('\\')) return Buffer.from(part);
    const code = codeOf(part.slice(1), dialect);
    if (code === undefined || (isBytes && /^\\u/i.test(part))) throw unrecognized(part, start);
    return isBytes ? Buffer.of(code) : Buffer.from(String.fromCodePoint(code));
  });
  return Buffer.concat(parts);
}

function codeOf(escape: string, dialect: Dialect): number | undefined {
  if ('\\?"\'`'.includes(escape)) return escape.charCodeAt(0);
  if (escape.length === 1) return CONTROL_CODES[escape];
  if (/^\d/.test(escape)) return Number.parseInt(escape, 8);
  const code = Number.parseInt(escape.slice(1), 16);
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  if (isSurrogate && dialect === 'surrogates') return 0xfffd;
  return isSurrogate || code > 0x10ffff ? undefined : code;
}

function unrecognized(text: string, start: number): ExpressionError {
  return new ExpressionError(`Syntax error: token recognition error at: '${text}'`, start);
}
