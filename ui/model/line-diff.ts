/** The changes within one line. A long line is folded around them. */
import { diffChars, diffWordsWithSpace, type Change } from 'diff';

export interface DiffLine {
  readonly kind: 'same' | 'added' | 'removed';
  readonly text: string;
  /** The line that it replaces, or that replaces it. */
  readonly counterpart?: string | undefined;
}

/** A part of a line. An empty changed one marks where only the counterpart has text. */
export interface Span {
  readonly text: string;
  readonly isChanged: boolean;
  /** Set if only its length is shown. */
  readonly isFolded?: boolean;
}

/** A longer line is folded. */
export const LINE_LENGTH_MAX = 500;
/** The characters that stay on each side of a change. */
const CONTEXT_LENGTH = 60;
/** A longer word, such as a hash, is not marked before its first change or after its last. */
const WORD_LENGTH_MAX = 40;
/** Beyond this many edits, all from the first change to the last is marked. */
const WORD_EDITS_MAX = 40;

/** The lengths of the common start and the common end of two texts, which do not overlap. */
export function commonEnds(a: string, b: string): { head: number; tail: number } {
  const length = Math.min(a.length, b.length);
  let head = 0;
  while (head < length && a[head] === b[head]) head++;
  let tail = 0;
  while (head + tail < length && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  return { head, tail };
}

/** Splits a line by the words in which it differs from its counterpart. */
export function changedWords({ kind, text, counterpart = text }: DiffLine): Span[] {
  if (counterpart === text) return [{ text, isChanged: false }];
  const { head, tail } = commonEnds(text, counterpart);
  const start = head - wordLength(text.slice(0, head).slice(-WORD_LENGTH_MAX), /\w*$/u);
  const end = text.length - tail;
  const rest = text.slice(end + wordLength(text.slice(end, end + WORD_LENGTH_MAX), /^\w*/u));
  const first = text.slice(0, characterStart(text, start));
  const last = isTrailingSurrogate(rest, 0) ? rest.slice(1) : rest;
  const middleOf = (line: string): string => line.slice(first.length, line.length - last.length);
  const [before, after] = kind === 'added' ? [counterpart, text] : [text, counterpart];
  const parts = diffWordsWithSpace(middleOf(before), middleOf(after), {
    maxEditLength: WORD_EDITS_MAX,
  });
  const middle = (parts && splitLongWords(parts))?.map(({ value, added, removed }) => ({
    text: (kind === 'added' ? removed : added) ? '' : value,
    isChanged: added || removed,
  })) ?? [{ text: middleOf(text), isChanged: true }];
  return [{ text: first, isChanged: false }, ...middle, { text: last, isChanged: false }];
}

/** Compares a long replaced word by its characters, because most of it may have stayed. */
function splitLongWords(parts: readonly Change[]): Change[] {
  const result: Change[] = [];
  for (const part of parts) {
    const before = result.at(-1);
    const isLong =
      part.added &&
      before?.removed === true &&
      Math.min(before.value.length, part.value.length) > LINE_LENGTH_MAX / 2;
    const characters = isLong
      ? diffChars(before.value, part.value, { maxEditLength: WORD_EDITS_MAX })
      : undefined;
    if (characters === undefined) result.push(part);
    else result.splice(-1, 1, ...characters);
  }
  return result;
}

/** The length of the word at one edge of `text`, or 0 if it fills the limit. */
function wordLength(text: string, edge: RegExp): number {
  const length = edge.exec(text)?.[0].length ?? 0;
  return length < WORD_LENGTH_MAX ? length : 0;
}

/** Keeps the start of a long line, its changes and their surroundings, and folds the rest. */
export function foldLine(spans: readonly Span[]): readonly Span[] {
  if (spans.reduce((sum, { text }) => sum + text.length, 0) <= LINE_LENGTH_MAX) return spans;
  if (spans.length === 1) return spans.flatMap((span) => fold(span, LINE_LENGTH_MAX, 0));
  return spans.flatMap((span, index) => {
    if (span.isChanged) return fold(span, LINE_LENGTH_MAX / 2, LINE_LENGTH_MAX / 2);
    return fold(span, CONTEXT_LENGTH, index === spans.length - 1 ? 0 : CONTEXT_LENGTH);
  });
}

function fold(span: Span, head: number, tail: number): Span[] {
  const { text, isChanged } = span;
  // The button that opens a fold takes room too.
  if (text.length - head - tail < CONTEXT_LENGTH / 2) return [span];
  const start = characterStart(text, head);
  const end = characterStart(text, text.length - tail);
  return [
    { text: text.slice(0, start), isChanged },
    { text: text.slice(start, end), isChanged, isFolded: true },
    { text: text.slice(end), isChanged },
  ];
}

function characterStart(text: string, index: number): number {
  return isTrailingSurrogate(text, index) ? index - 1 : index;
}

function isTrailingSurrogate(text: string, index: number): boolean {
  return /[\udc00-\udfff]/.test(text.charAt(index));
}
