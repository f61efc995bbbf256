/**
 * Groups the characters that a pattern cannot tell apart, so that its automaton needs one
 * transition for each class, and not one for each of the 20,000 characters of a Chinese text.
 */
import { RE2JS } from '../../base/bundled/re2js';
import { firstWhere } from '../../base/collections/binary-search';
import { kindOf, OPS, type CompiledProgram, type Instruction } from './pattern-instructions';

/** The number of ASCII characters. */
export const ASCII = 128;
/** With more different sets of characters, each range is a class: merging them is quadratic. */
const MERGED_SETS_MAX = 256;
/** The steps of comparing a character with one set. */
const SET_STEPS = 2;

/** The classes of a program's characters. They are numbered from 1, as they are first met. */
export class Alphabet {
  /** For each instruction, the index of the set of characters that it consumes, or -1. */
  readonly setAt: readonly number[];
  /** The conditions that the program's assertions use. */
  readonly conditions: number;
  /** One instruction for each different set. */
  readonly #sets: Instruction[] = [];
  /** The first character of each range that no set divides. Each of ASCII is a range. */
  readonly #starts: readonly number[];
  /** The class of each range, or 0 until it is met. */
  readonly #classes: Uint32Array;
  readonly #bySignature = new Map<string, number>();

  constructor({ inst }: CompiledProgram) {
    // The instructions of a repetition share their array, which can have 1,500 ranges.
    const texts = new Map<Instruction['runes'], string>();
    const indexes = new Map<string, number>();
    this.setAt = inst.map((each) => {
      if (each.op < OPS.character) return -1;
      const text = texts.getOrInsertComputed(each.runes, (runes) => Array.from(runes).join());
      const key = ignoresCase(each) ? `i${text}` : text;
      return indexes.getOrInsertComputed(key, () => this.#sets.push(each) - 1);
    });
    this.conditions = inst.reduce((all, { op, arg }) => all | (op === OPS.assertion ? arg : 0), 0);
    this.#starts = startsOf(this.#sets);
    this.#classes = new Uint32Array(ASCII + this.#starts.length);
  }

  /** The first character of a range is compared with every set, which `spend` is charged for. */
  classOf(character: number, spend: (steps: number) => void): number {
    const range = character < ASCII ? character : this.#rangeOf(character);
    const known = this.#classes[range] ?? 0;
    if (known > 0) return known;
    if (this.#sets.length <= MERGED_SETS_MAX) spend(this.#sets.length * SET_STEPS);
    return this.#classify(range, character);
  }

  #rangeOf(character: number): number {
    const starts = this.#starts;
    return ASCII - 1 + firstWhere(0, starts.length, (index) => (starts[index] ?? 0) > character);
  }

  #classify(range: number, character: number): number {
    const signature =
      this.#sets.length > MERGED_SETS_MAX
        ? String(range)
        : this.#sets.map((set) => Number(set.matchRune(character))).join('') +
          String(kindOf(character, this.conditions));
    const id = this.#bySignature.getOrInsert(signature, this.#bySignature.size + 1);
    this.#classes[range] = id;
    return id;
  }
}

/** The ranges of a class already have both cases. */
function ignoresCase({ runes, arg }: Instruction): boolean {
  return runes.length === 1 && arg !== 0;
}

/** The characters beyond ASCII at which a set begins or has ended, in ascending order. */
function startsOf(sets: readonly Instruction[]): number[] {
  const starts = new Set([ASCII]);
  const singles = sets.flatMap(({ runes }) => (runes.length === 1 ? Array.from(runes) : []));
  const caseless = sets.filter(ignoresCase).flatMap(({ runes }) => Array.from(runes));
  for (const single of [...singles, ...allCasesOf(caseless)]) starts.add(single).add(single + 1);
  for (const { runes } of sets) {
    for (const [first, last] of rangesOf(runes)) starts.add(first).add(last + 1);
  }
  return [...starts].filter((start) => start >= ASCII).sort((a, b) => a - b);
}

/** Asks re2js, whose tables decide the match: `k` also stands for the Kelvin sign. */
function allCasesOf(letters: readonly number[]): number[] {
  if (letters.length === 0) return [];
  // With the digit, the class is not compiled to a single letter.
  const source = `(?i)[0${letters.map((letter) => `\\x{${letter.toString(16)}}`).join('')}]`;
  const { inst } = RE2JS.compile(source).re2().prog as CompiledProgram;
  return inst
    .flatMap(({ runes }) => [...rangesOf(runes)])
    .flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, i) => first + i));
}

function* rangesOf(runes: ArrayLike<number>): Generator<readonly [number, number]> {
  for (let i = 1; i < runes.length; i += 2) yield [runes[i - 1] ?? 0, runes[i] ?? 0];
}
