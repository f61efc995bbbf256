/**
 * Regular expressions that users write, in RE2's syntax. re2js parses and compiles them; they run
 * in `pattern-program.ts`, where every step is counted: a text of a megabyte and a large pattern
 * take minutes in any engine, which would hold up the whole server.
 */
import { LRUCache } from '../../base/bundled/lru-cache';
import { RE2JS, RE2JSSyntaxException, RE2Set } from '../../base/bundled/re2js';
import type { CompiledProgram } from './pattern-instructions';
import { PatternProgram, type SpendSteps } from './pattern-program';
import { patternSize } from './pattern-size';

/** Thrown when a search exceeds its step budget. */
export class StepsExceeded extends Error {
  override readonly name = 'StepsExceeded';
}

/** A step budget that searches share. Once it is spent, they throw {@link StepsExceeded}. */
export function limitedSteps(most: number): SpendSteps {
  let left = most;
  return (steps) => {
    left -= steps;
    if (left < 0) throw new StepsExceeded(`more than ${String(most)} steps`);
  };
}

/** A compiled expression, or Go's error message for an invalid one. */
export type CompiledPattern =
  | {
      readonly kind: 'compiled';
      readonly matches: (text: string, spend: SpendSteps) => boolean;
      /** The successive matches in a text, up to `limit`. */
      readonly find: (text: string, limit: number, spend: SpendSteps) => readonly string[];
    }
  | { readonly kind: 'invalid'; readonly message: string };

/**
 * The approximate limit on instructions; the largest pattern in well-known CRDs has 161. Go allows
 * a hundred times as many, which here would take 100 MB and a second.
 */
const SIZE_MAX = 10_000;
/** Steps charged for compiling one instruction, which takes 2 to 5 µs. */
const COMPILE_STEPS = 100;
/** Steps charged for parsing one instruction. */
const PARSE_STEPS = 10;
/** A class such as `\p{L}` has hundreds of ranges, and takes as long as this many instructions. */
const UNICODE_CLASS_SIZE = 150;
const TOO_LARGE = 'error parsing regexp: expression too large';

/** The patterns that have passed {@link patternProblem}. This holds those of the largest CRD. */
const valid = new LRUCache<string, true>({
  max: 50_000,
  maxSize: 2 * 1024 * 1024,
  sizeCalculation: (_, pattern) => pattern.length + 1,
});

/** Caches compiled patterns: schemas repeat one hundreds of times, at up to a millisecond each. */
const known = new Map<string, CompiledPattern>();
/** The limit on the total instructions of all cached patterns. */
const KNOWN_SIZE_MAX = 100_000;
let knownSize = 0;

/**
 * Compiles an expression, which matches anywhere in a text unless it is anchored. Compilation is
 * charged to the budget unless the pattern is cached.
 */
export function compilePattern(pattern: string, spend: SpendSteps): CompiledPattern {
  const found = known.get(pattern);
  if (found !== undefined) return found;
  const size = patternSize(pattern);
  if (size > SIZE_MAX) return { kind: 'invalid', message: TOO_LARGE };
  const weight = size + classesWeight(pattern);
  spend(weight * COMPILE_STEPS);
  const compiled = compile(pattern);
  knownSize += weight;
  if (knownSize > KNOWN_SIZE_MAX) {
    known.clear();
    knownSize = weight;
  }
  known.set(pattern, compiled);
  return compiled;
}

/** Compiles ahead of the first search, which is then not charged, as far as the cache has room. */
export function preparePattern(pattern: string): void {
  const weight = patternSize(pattern) + classesWeight(pattern);
  if (knownSize + weight <= KNOWN_SIZE_MAX) compilePattern(pattern, () => undefined);
}

/** Go's error message for an invalid expression. The check costs a tenth of a compilation. */
export function patternProblem(pattern: string, spend?: SpendSteps): string | undefined {
  if (valid.has(pattern)) return undefined;
  const size = patternSize(pattern);
  if (size > SIZE_MAX) return TOO_LARGE;
  spend?.((size + classesWeight(pattern)) * PARSE_STEPS);
  try {
    // A set parses at once, and compiles only for its first search.
    new RE2Set().add(pattern);
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    return error.message;
  }
  valid.set(pattern, true);
  return undefined;
}

/** What a pattern's Unicode classes add to its size. A repetition shares its class. */
function classesWeight(pattern: string): number {
  return UNICODE_CLASS_SIZE * (pattern.match(/\\p/gi)?.length ?? 0);
}

function compile(pattern: string): CompiledPattern {
  try {
    const program = new PatternProgram(RE2JS.compile(pattern).re2().prog as CompiledProgram);
    return {
      kind: 'compiled',
      matches: (text, spend) => program.matches(text, spend),
      find: (text, limit, spend) => findAll(program, text, { limit, spend }),
    };
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    return { kind: 'invalid', message: error.message };
  }
}

/** Go: `FindAllString`. */
function findAll(
  program: PatternProgram,
  text: string,
  { limit, spend }: { readonly limit: number; readonly spend: SpendSteps },
): readonly string[] {
  const found: string[] = [];
  let lastEnd = -1;
  for (let from = 0; found.length < limit && from <= text.length;) {
    const match = program.find(text, from, spend);
    if (match === undefined) break;
    const { start, end } = match;
    // An empty match directly after the previous match is skipped.
    if (end > from || start !== lastEnd) found.push(text.slice(start, end));
    from = end > from ? end : from + ((text.codePointAt(from) ?? 0) > 0xffff ? 2 : 1);
    lastEnd = end;
  }
  return found;
}
