/**
 * String functions; positions count code points, not UTF-16 units (cel-go: ext/strings.go, version
 * 2).
 */
import {
  characterCount,
  charactersOf,
  EvaluationError,
  textCost,
  type CelList,
  type Library,
  type Metered,
  type Spend,
} from '../values';
import { formatText } from './text-format';
import { errorTextOf, quoted } from './texts';

function indexOf(text: string, wanted: string, from = 0n): bigint {
  if (wanted === '') return from;
  checkStart(from);
  return positionOf(text, text.indexOf(wanted, offsetOf(text, from)));
}

export function lastIndexOf(text: string, wanted: string, from?: bigint): bigint {
  if (from === undefined) return positionOf(text, text.lastIndexOf(wanted));
  if (wanted === '') return from;
  checkStart(from);
  if (from >= BigInt(characterCount(text))) return -1n;
  return positionOf(text, text.lastIndexOf(wanted, offsetOf(text, from)));
}

/** The UTF-16 offset of the character at a position. */
function offsetOf(text: string, position: bigint): number {
  if (position === 0n || characterCount(text) === text.length) return Number(position);
  return charactersOf(text).slice(0, Number(position)).join('').length;
}

function checkStart(from: bigint): void {
  if (from < 0n) throw new EvaluationError(`index out of range: ${String(from)}`);
}

/** The position of the character at a UTF-16 offset. */
function positionOf(text: string, at: number): bigint {
  return at === -1 ? -1n : BigInt(characterCount(text.slice(0, at)));
}

function substring(text: string, start: bigint, end?: bigint): string {
  if (end !== undefined && end < start) {
    throw new EvaluationError(`invalid substring range. start: ${start}, end: ${end}`);
  }
  const length = characterCount(text);
  checkIndex(start, length);
  if (end === undefined) return text.slice(offsetOf(text, start));
  checkIndex(end, length);
  return text.slice(offsetOf(text, start), offsetOf(text, end));
}

function charAt(text: string, at: bigint): string {
  checkIndex(at, characterCount(text));
  const code = text.codePointAt(offsetOf(text, at));
  return code === undefined ? '' : String.fromCodePoint(code);
}

function checkIndex(index: bigint, length: number): void {
  if (index >= 0n && index <= BigInt(length)) return;
  throw new EvaluationError(`index out of range: ${String(index)}`);
}

const replace: Metered = {
  metered:
    (spend) =>
    (text: string, old: string, by: string, limit = -1n) => {
      // An empty string occurs before each character and at the end.
      const parts = old === '' ? ['', ...charactersOf(text), ''] : text.split(old);
      return joined(limited(parts, old, limit < 0n ? limit : limit + 1n), by, spend);
    },
};

function split(text: string, separator: string, limit = -1n): CelList {
  return limited(separator === '' ? charactersOf(text) : text.split(separator), separator, limit);
}

/** At most `limit` parts, of which the last keeps the remaining separators. */
function limited(parts: readonly string[], separator: string, limit: bigint): readonly string[] {
  if (limit < 0n || BigInt(parts.length) <= limit) return parts;
  if (limit === 0n) return [];
  const count = Number(limit) - 1;
  return [...parts.slice(0, count), parts.slice(count).join(separator)];
}

/** Metered, because a list can hold the same long string many times. */
function joined(list: CelList, separator: string, spend: Spend): string {
  const texts = list.map((item) => {
    if (typeof item !== 'string') {
      throw new EvaluationError(`join: invalid input: ${errorTextOf(item)}`);
    }
    spend(textCost(item) + textCost(separator));
    return item;
  });
  return texts.join(separator);
}

const join: Metered = {
  metered:
    (spend) =>
    (list: CelList, separator = '') =>
      joined(list, separator, spend),
};

/** Go's white space includes U+0085 and excludes U+FEFF, unlike JavaScript's. */
function trim(text: string): string {
  const isSpace = (at: number): boolean => /\p{White_Space}/u.test(text.charAt(at));
  let start = 0;
  let end = text.length;
  while (start < end && isSpace(start)) start++;
  while (start < end && isSpace(end - 1)) end--;
  return text.slice(start, end);
}

/** Only ASCII changes its case. */
const lower = (text: string): string => text.replace(/[A-Z]+/g, (part) => part.toLowerCase());
const upper = (text: string): string => text.replace(/[a-z]+/g, (part) => part.toUpperCase());

/** The string methods, and `jsonpatch.escapeKey`. */
export const stringFunctions: Library = {
  'jsonpatch::escapeKey(string): string': (key: string) =>
    key.replaceAll('~', '~0').replaceAll('/', '~1'),
  'string.contains(string): bool': (text: string, part: string) => text.includes(part),
  'string.startsWith(string): bool': (text: string, part: string) => text.startsWith(part),
  'string.endsWith(string): bool': (text: string, part: string) => text.endsWith(part),
  'string.charAt(int): string': charAt,
  'string.indexOf(string): int': indexOf,
  'string.indexOf(string, int): int': indexOf,
  'string.lastIndexOf(string): int': lastIndexOf,
  'string.lastIndexOf(string, int): int': lastIndexOf,
  'string.lowerAscii(): string': lower,
  'string.upperAscii(): string': upper,
  'string.trim(): string': trim,
  'string.substring(int): string': substring,
  'string.substring(int, int): string': substring,
  'string.replace(string, string): string': replace,
  'string.replace(string, string, int): string': replace,
  'string.split(string): list<string>': split,
  'string.split(string, int): list<string>': split,
  'string.format(list<dyn>): string': {
    metered: (spend) => (text: string, args: CelList) => formatText(text, args, spend),
  },
  'strings::quote(string): string': quoted,
  'list<string>.join(): string': join,
  'list<string>.join(string): string': join,
};
