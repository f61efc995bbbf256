/**
 * A Pike VM: it advances all threads of a regular expression together, so a character costs at
 * most one visit of each instruction. It allocates nothing while it runs.
 */
import {
  NOTHING,
  OPS,
  placeBetween,
  type CompiledProgram,
  type Instruction,
} from './pattern-instructions';

/** What {@link Threads.advance} returns if no thread has matched. */
export const NO_MATCH = -1;
const SEARCH_VISITS = 3;

/** Where an instruction lies in the optional part of a repetition such as `.{1,1000}`. */
interface Repetition {
  /**
   * An ID that is shared by all instructions that repeat one set of characters before one
   * continuation.
   */
  readonly id: number;
  /** How many more characters it may consume. */
  readonly left: number;
}

/** Threads in the order of their priority: the next instruction, and the offset of the start. */
class ThreadList {
  readonly next: number[] = [];
  readonly start: number[] = [];
  length = 0;

  add(next: number, start: number): void {
    this.next[this.length] = next;
    this.start[this.length++] = start;
  }
}

/** The running threads of one search. */
export class Threads {
  /** The work of the last {@link advance}, in visits of an instruction. */
  visits = 0;
  readonly #inst: readonly Instruction[];
  readonly #repetitions: readonly (Repetition | undefined)[];
  /** For each instruction, the last step that visited it. */
  readonly #visited: Float64Array;
  /** For each repetition, the index of its thread during {@link dropRedundant}. */
  readonly #kept: Int32Array;
  readonly #ahead: number[] = [];
  #step = 0;
  #running = new ThreadList();
  #passed = new ThreadList();

  /** `setAt` is equal for the instructions that consume the same characters. */
  constructor({ inst }: CompiledProgram, setAt: readonly number[]) {
    this.#inst = inst;
    this.#repetitions = repetitionsOf(inst, setAt);
    this.#visited = new Float64Array(inst.length);
    this.#kept = new Int32Array(inst.length);
  }

  get count(): number {
    return this.#running.length;
  }

  /** The different instructions at which the threads wait, in ascending order. */
  get waiting(): number[] {
    return [...new Set(this.#running.next.slice(0, this.count))].sort((a, b) => a - b);
  }

  /** Replaces the threads by ones that wait at these instructions. */
  reset(waiting: readonly number[]): void {
    this.#running.length = 0;
    for (const next of waiting) this.add(next, 0);
  }

  /** Adds a thread with the lowest priority. */
  add(next: number, start: number): void {
    this.#running.add(next, start);
  }

  /**
   * Advances by one character. Returns the start of the first thread that matches before it, which
   * drops the later threads, or {@link NO_MATCH}.
   */
  advance(before: number, character: number): number {
    const running = this.#running;
    this.#running = this.#passed;
    this.#passed = running;
    this.#running.length = 0;
    this.#step++;
    this.visits = 0;
    const place = placeBetween(before, character);
    for (let i = 0; i < running.length; i++) {
      const start = running.start[i] ?? 0;
      if (this.#run(running.next[i] ?? 0, start, place, character)) return start;
    }
    return NO_MATCH;
  }

  /**
   * Keeps one thread in each repetition, the one with the most characters left, which matches
   * whenever another would. That changes which match is found, but not whether there is one.
   */
  dropRedundant(): void {
    const running = this.#running;
    const { next, length } = running;
    running.length = 0;
    for (let i = 0; i < length; i++) {
      const at = next[i] ?? 0;
      const own = this.#repetitions[at];
      if (own !== undefined) {
        const index = this.#kept[own.id] ?? 0;
        const rival = index < running.length ? this.#repetitions[next[index] ?? 0] : undefined;
        if (rival?.id === own.id) {
          if (own.left > rival.left) next[index] = at;
          continue;
        }
        this.#kept[own.id] = running.length;
      }
      running.add(at, 0);
    }
  }

  /** Follows a thread's branches up to the instructions that consume. Tells whether it matches. */
  #run(from: number, start: number, place: number, character: number): boolean {
    const ahead = this.#ahead;
    ahead[0] = from;
    for (let depth = 1; depth > 0;) {
      const at = ahead[--depth] ?? 0;
      const instruction = this.#inst[at];
      this.visits++;
      if (instruction === undefined || this.#visited[at] === this.#step) continue;
      this.#visited[at] = this.#step;
      const { op, out, arg } = instruction;
      if (op >= OPS.character) {
        // A class with many ranges takes a binary search.
        if (instruction.runes.length > 8) this.visits += SEARCH_VISITS;
        if (character !== NOTHING && instruction.matchRune(character)) this.add(out, start);
      } else if (isFork(instruction)) {
        ahead[depth++] = arg;
        ahead[depth++] = out;
      } else if (op === OPS.match) return true;
      else if (op === OPS.capture || op === OPS.nothing) ahead[depth++] = out;
      else if (op === OPS.assertion && (arg & ~place) === 0) ahead[depth++] = out;
    }
    return false;
  }
}

function isFork({ op }: Instruction): boolean {
  return op === OPS.fork || op === OPS.lastFork;
}

/** `x{0,3}` is compiled as `(x(x(x)?)?)?`, whose forks have one exit. The inner ones come first. */
function repetitionsOf(
  inst: readonly Instruction[],
  setAt: readonly number[],
): (Repetition | undefined)[] {
  const found = inst.map((): Repetition | undefined => undefined);
  const ids = new Map<number, number>();
  for (const [at, fork] of inst.entries()) {
    const set = setAt[fork.out] ?? -1;
    if (!isFork(fork) || set < 0) continue;
    const id = ids.getOrInsert(set * inst.length + fork.arg, ids.size);
    const after = inst[fork.out]?.out ?? 0;
    const inner = found[after];
    if (after === fork.arg) found[at] = { id, left: 1 };
    else if (inner?.id === id) found[at] = { id, left: inner.left + 1 };
  }
  return found;
}
