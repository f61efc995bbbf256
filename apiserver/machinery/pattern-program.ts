/**
 * Runs a compiled regular expression as a Pike VM, advancing all threads together, so the cost is
 * at most the text's length times the program's size. That can still be minutes, so every step is
 * charged to a budget. Transitions between thread sets are cached (a lazy DFA), so most characters
 * of typical input cost one step.
 */

/** Charges steps of about 20 ns each. Throws to abort the search. */
export type SpendSteps = (steps: number) => void;

/** A program as re2js compiles it, which is as Go does (regexp/syntax/prog.go). */
export interface CompiledProgram {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

interface Instruction {
  readonly op: number;
  readonly out: number;
  /** The second branch of a fork, or the conditions of an assertion. */
  readonly arg: number;
  matchRune(rune: number): boolean;
}

/** Opcodes. Those from `character` upwards consume a character. */
const ops = { fork: 1, lastFork: 2, capture: 3, assertion: 4, match: 6, nothing: 7, character: 8 };

/** The conditions of assertions, as bits. */
const places = { lineStart: 1, lineEnd: 2, textStart: 4, textEnd: 8, wordEdge: 16, noWordEdge: 32 };

/** The pseudo-character before the start and after the end of the text. */
const NOTHING = -1;
const NEWLINE = 10;

/** A part of a text. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A thread's next instruction, and the text offset at which it started. */
interface Thread {
  readonly next: number;
  readonly start: number;
}

/** A DFA state: the threads that await a character, and the cached transitions. */
interface State {
  readonly threads: readonly Thread[];
  /** The previous character, reduced to the class that assertions distinguish. */
  readonly before: number;
  readonly leadsTo: Map<number, State | 'match'>;
}

/** The most transitions and threads that a program caches: 1 or 2 MB. */
const REMEMBERED_MAX = 20_000;
/** The cost of one instruction, relative to a cached transition. */
const INSTRUCTION_STEPS = 10;

/** An expression that can be run. */
export class PatternProgram {
  readonly #program: CompiledProgram;
  /** For each instruction, the last step that visited it. */
  readonly #visited: Uint32Array;
  #step = 0;
  readonly #states = new Map<string, State>();
  #remembered = 0;

  constructor(program: CompiledProgram) {
    this.#program = program;
    this.#visited = new Uint32Array(program.inst.length);
  }

  /** Whether some part of the text matches. */
  matches(text: string, spend: SpendSteps): boolean {
    spend(text.length);
    let state = this.#stateOf([], NOTHING);
    for (let i = 0; i < text.length; i++) {
      const character = text.codePointAt(i) ?? NOTHING;
      if (character > 0xffff) i++;
      const next = state.leadsTo.get(character) ?? this.#follow(state, character, spend);
      if (next === 'match') return true;
      state = next;
    }
    return this.#follow(state, NOTHING, spend) === 'match';
  }

  /** The leftmost match from an index on. Among several, the one that backtracking would find. */
  find(text: string, from: number, spend: SpendSteps): Span | undefined {
    let threads: readonly Thread[] = [];
    let found: Span | undefined;
    let before = from === 0 ? NOTHING : text.charCodeAt(from - 1);
    for (let i = from; ; i += before > 0xffff ? 2 : 1) {
      const character = text.codePointAt(i) ?? NOTHING;
      // A thread that starts here has lower priority than all running threads.
      const all =
        found === undefined ? [...threads, { next: this.#program.start, start: i }] : threads;
      const { passed, match } = this.#advance(all, { before, character }, spend);
      if (match !== undefined) found = { start: match.start, end: i };
      if (character === NOTHING || (found !== undefined && passed.length === 0)) return found;
      threads = passed;
      before = character;
    }
  }

  #follow(state: State, character: number, spend: SpendSteps): State | 'match' {
    const { before, threads } = state;
    const all = [...threads, { next: this.#program.start, start: 0 }];
    const { passed, match } = this.#advance(all, { before, character }, spend);
    const next = match === undefined ? this.#stateOf(passed, character) : 'match';
    state.leadsTo.set(character, next);
    this.#remembered++;
    return next;
  }

  #stateOf(threads: readonly Thread[], character: number): State {
    const before = kindOf(character);
    const ids = [...new Set(threads.map(({ next }) => next))].sort((a, b) => a - b);
    const key = `${String(before)} ${ids.join(' ')}`;
    const known = this.#states.get(key);
    if (known !== undefined) return known;
    if (this.#remembered > REMEMBERED_MAX) {
      this.#states.clear();
      this.#remembered = 0;
    }
    const waiting = ids.map((next) => ({ next, start: 0 }));
    const state: State = { threads: waiting, before, leadsTo: new Map() };
    this.#remembered += ids.length;
    this.#states.set(key, state);
    return state;
  }

  /** Advances threads by one character, in priority order. A match drops the later threads. */
  #advance(
    threads: readonly Thread[],
    { before, character }: { readonly before: number; readonly character: number },
    spend: SpendSteps,
  ): { readonly passed: readonly Thread[]; readonly match: Thread | undefined } {
    const { inst } = this.#program;
    const place = placeBetween(before, character);
    if (this.#step === 0xffffffff) {
      this.#visited.fill(0);
      this.#step = 0;
    }
    const step = ++this.#step;
    const passed: Thread[] = [];
    let steps = INSTRUCTION_STEPS;
    for (const thread of threads) {
      const ahead = [thread.next];
      for (let at = ahead.pop(); at !== undefined; at = ahead.pop()) {
        const instruction = inst[at];
        if (instruction === undefined || this.#visited[at] === step) continue;
        this.#visited[at] = step;
        steps += INSTRUCTION_STEPS;
        const { op, out, arg } = instruction;
        if (op === ops.match) {
          spend(steps);
          return { passed, match: thread };
        }
        if (op === ops.fork || op === ops.lastFork) ahead.push(arg, out);
        else if (op === ops.capture || op === ops.nothing) ahead.push(out);
        else if (op === ops.assertion && (arg & ~place) === 0) ahead.push(out);
        else if (op >= ops.character && character !== NOTHING && instruction.matchRune(character)) {
          passed.push({ next: out, start: thread.start });
        }
      }
    }
    spend(steps);
    return { passed, match: undefined };
  }
}

/** One representative for each class of characters that assertions distinguish. */
function kindOf(character: number): number {
  if (character === NOTHING || character === NEWLINE) return character;
  return isWord(character) ? 0x61 : 0x20;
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

function placeBetween(before: number, character: number): number {
  return (
    (before === NOTHING ? places.textStart | places.lineStart : 0) |
    (before === NEWLINE ? places.lineStart : 0) |
    (character === NOTHING ? places.textEnd | places.lineEnd : 0) |
    (character === NEWLINE ? places.lineEnd : 0) |
    (isWord(before) === isWord(character) ? places.noWordEdge : places.wordEdge)
  );
}
