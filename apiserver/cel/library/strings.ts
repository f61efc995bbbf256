/** Texts; positions count characters, not UTF-16 units (cel-go: ext/strings.go, version 2). */
import {
  charactersOf,
  EvaluationError,
  textCost,
  type CelList,
  type Library,
  type Metered,
} from '../values';
import { formatText } from './text-format';
import { quoted } from './texts';

function indexOf(text: string, wanted: string, from = 0n): bigint {
  checkStart(from);
  const before = charactersOf(text).slice(0, Number(from)).join('').length;
  return positionOf(text, text.indexOf(wanted, before));
}

function lastIndexOf(text: string, wanted: string, from?: bigint): bigint {
  if (from === undefined) return positionOf(text, text.lastIndexOf(wanted));
  checkStart(from);
  const characters = charactersOf(text);
  if (from >= BigInt(characters.length)) return wanted === '' ? BigInt(characters.length) : -1n;
  const before = characters.slice(0, Number(from)).join('').length;
  return positionOf(text, text.lastIndexOf(wanted, before));
}

function checkStart(from: bigint): void {
  if (from < 0n) throw new EvaluationError(`index out of range: ${String(from)}`);
}

/** The character at a place of UTF-16. */
function positionOf(text: string, at: number): bigint {
  return at === -1 ? -1n : BigInt(charactersOf(text.slice(0, at)).length);
}

function substring(text: string, start: bigint, end?: bigint): string {
  const characters = charactersOf(text);
  checkIndex(start, characters.length);
  if (end !== undefined) checkIndex(end, characters.length);
  if (end !== undefined && end < start) {
    throw new EvaluationError(
      `invalid substring range. start: ${String(start)}, end: ${String(end)}`,
    );
  }
  return characters.slice(Number(start), end === undefined ? undefined : Number(end)).join('');
}

function checkIndex(index: bigint, length: number): void {
  if (index >= 0n && index <= BigInt(length)) return;
  throw new EvaluationError(`index out of range: ${String(index)}`);
}

function replace(text: string, old: string, by: string, limit = -1n): string {
  if (limit < 0n) return text.replaceAll(old, () => by);
  const parts = text.split(old);
  const changed = Math.min(Number(limit), parts.length - 1);
  return (
    parts.slice(0, changed + 1).join(by) +
    parts
      .slice(changed + 1)
      .map((each) => old + each)
      .join('')
  );
}

function split(text: string, separator: string, limit = -1n): CelList {
  const parts = text.split(separator);
  if (limit < 0n || BigInt(parts.length) <= limit) return parts;
  if (limit === 0n) return [];
  const count = Number(limit) - 1;
  return [...parts.slice(0, count), parts.slice(count).join(separator)];
}

/** The same long text can be in a list many times. */
const join: Metered = {
  metered:
    (spend) =>
    (list: readonly string[], by = '') => {
      spend(list.reduce((sum, each) => sum + textCost(each), 0));
      return list.join(by);
    },
};

/** Only ASCII changes its case. */
const lower = (text: string): string => text.replace(/[A-Z]+/g, (part) => part.toLowerCase());
const upper = (text: string): string => text.replace(/[a-z]+/g, (part) => part.toUpperCase());

/** The functions. */
export const stringFunctions: Library = {
  'jsonpatch::escapeKey(string): string': (key: string) =>
    key.replaceAll('~', '~0').replaceAll('/', '~1'),
  'string.contains(string): bool': (text: string, part: string) => text.includes(part),
  'string.startsWith(string): bool': (text: string, part: string) => text.startsWith(part),
  'string.endsWith(string): bool': (text: string, part: string) => text.endsWith(part),
  'string.charAt(int): string': (text: string, at: bigint) => {
    const characters = charactersOf(text);
    checkIndex(at, characters.length);
    return characters[Number(at)] ?? '';
  },
  'string.indexOf(string): int': indexOf,
  'string.indexOf(string, int): int': indexOf,
  'string.lastIndexOf(string): int': lastIndexOf,
  'string.lastIndexOf(string, int): int': lastIndexOf,
  'string.lowerAscii(): string': lower,
  'string.upperAscii(): string': upper,
  'string.trim(): string': (text: string) => text.trim(),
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
