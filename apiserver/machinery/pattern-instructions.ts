/** The form in which re2js compiles a regular expression, which is Go's (regexp/syntax/prog.go). */

/** A compiled expression. */
export interface CompiledProgram {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

/** One instruction, which continues at `out`. */
export interface Instruction {
  readonly op: number;
  readonly out: number;
  /** The second branch of a fork, the conditions of an assertion, or whether case is ignored. */
  readonly arg: number;
  /** The one character that it consumes, or the first and the last of each range. */
  readonly runes: Iterable<number> & ArrayLike<number>;
  matchRune(rune: number): boolean;
}

/** Opcodes. Those from `character` upwards consume a character. */
export const OPS = {
  fork: 1,
  lastFork: 2,
  capture: 3,
  assertion: 4,
  match: 6,
  nothing: 7,
  character: 8,
} as const;

/** The conditions of assertions, as bits. */
export const PLACES = {
  lineStart: 1,
  lineEnd: 2,
  textStart: 4,
  textEnd: 8,
  wordEdge: 16,
  noWordEdge: 32,
} as const;

/** The pseudo-character before the start and after the end of the text. */
export const NOTHING = -1;
const NEWLINE = 10;

/** The conditions that hold between two characters. */
export function placeBetween(before: number, character: number): number {
  return (
    (before === NOTHING ? PLACES.textStart | PLACES.lineStart : 0) |
    (before === NEWLINE ? PLACES.lineStart : 0) |
    (character === NOTHING ? PLACES.textEnd | PLACES.lineEnd : 0) |
    (character === NEWLINE ? PLACES.lineEnd : 0) |
    (isWord(before) === isWord(character) ? PLACES.noWordEdge : PLACES.wordEdge)
  );
}

/** One representative of the characters that assertions with these conditions treat alike. */
export function kindOf(character: number, conditions: number): number {
  if (character === NOTHING || character === NEWLINE) return character;
  const hasWordEdges = (conditions & (PLACES.wordEdge | PLACES.noWordEdge)) !== 0;
  return hasWordEdges && isWord(character) ? 0x61 : 0x20;
}

/** Digits, letters of ASCII and `_`. */
function isWord(character: number): boolean {
  const lowered = character | 0x20;
  return (
    (lowered >= 0x61 && lowered <= 0x7a) ||
    (character >= 0x30 && character <= 0x39) ||
    character === 0x5f
  );
}
