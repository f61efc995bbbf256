/**
 * Runs a compiled regular expression. That costs at most the text's length times the program's
 * size, which can still be minutes, so every step is charged to a budget. Transitions between sets
 * of threads are cached for each class of characters (a lazy DFA), so a character usually costs one
 * look-up. Where the cache has no room, the threads run without it.
 */
import { Alphabet, ASCII } from './pattern-alphabet';
import { kindOf, NOTHING, OPS, PLACES, type CompiledProgram } from './pattern-instructions';
import { NO_MATCH, Threads } from './pattern-threads';

/** Charges steps of about 20 ns each. Throws to abort the search. */
export type SpendSteps = (steps: number) => void;

/** A part of a text. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A DFA state: the instructions that await a character, and the cached transitions. */
interface State {
  readonly waiting: readonly number[];
  /** The previous character, reduced to the kind that assertions distinguish. */
  readonly before: number;
  /** For each class of characters, the next state or the search's result. */
  readonly leadsTo: (State | boolean | undefined)[];
}

/** The index in `leadsTo` for the end of the text. No class has it. */
const END = 0;
/** The most that a program caches, in threads and transitions: 1 or 2 MB. */
const REMEMBERED_MAX = 80_000;
/** What an empty state takes of that. */
const STATE_SIZE = 12;
/** The steps of each kind of work. */
const STEPS = { ascii: 0.25, otherCharacter: 1, visit: 0.5, newState: 40, threadOfState: 5 };

/** An expression that can be run. */
export class PatternProgram {
  readonly #start: number;
  /** Whether a match can begin only at the start of the text. */
  readonly #isAnchored: boolean;
  readonly #alphabet: Alphabet;
  readonly #threads: Threads;
  readonly #first: State = { waiting: [], before: NOTHING, leadsTo: [] };
  readonly #states = new Map<string, State>();
  #remembered = 0;

  constructor(program: CompiledProgram) {
    this.#start = program.start;
    this.#isAnchored = isAnchored(program);
    this.#alphabet = new Alphabet(program);
    this.#threads = new Threads(program, this.#alphabet.setAt);
  }

  /** Whether some part of the text matches. */
  matches(text: string, spend: SpendSteps): boolean {
    let state = this.#first;
    let steps = 0;
    for (let i = 0; ;) {
      const character = characterAt(text, i);
      const id = character === NOTHING ? END : this.#alphabet.classOf(character, spend);
      steps += character < ASCII ? STEPS.ascii : STEPS.otherCharacter;
      const next = state.leadsTo[id] ?? this.#learn(state, id, character, spend);
      if (typeof next !== 'object') {
        spend(steps);
        return next ?? this.#matchesUncached(state, text, i, spend);
      }
      state = next;
      i += widthOf(character);
    }
  }

  /** The leftmost match from an index on. Among several, the one that backtracking would find. */
  find(text: string, from: number, spend: SpendSteps): Span | undefined {
    const threads = this.#threads;
    threads.reset([]);
    let found: Span | undefined;
    let before = from === 0 ? NOTHING : text.charCodeAt(from - 1);
    for (let i = from; ; i += widthOf(before)) {
      const character = characterAt(text, i);
      // A thread that starts here has lower priority than all running threads.
      if (found === undefined) threads.add(this.#start, i);
      const start = this.#advance(before, character, spend);
      if (start !== NO_MATCH) found = { start, end: i };
      if (character === NOTHING || (found !== undefined && threads.count === 0)) return found;
      before = character;
    }
  }

  /** Computes and caches a transition. Returns undefined if the cache is full. */
  #learn(
    state: State,
    id: number,
    character: number,
    spend: SpendSteps,
  ): State | boolean | undefined {
    if (this.#remembered > REMEMBERED_MAX) return undefined;
    this.#threads.reset(state.waiting);
    const next = this.#consume(state.before, character, spend) ?? this.#stateNow(character, spend);
    this.#remembered += Math.max(0, id + 1 - state.leadsTo.length);
    state.leadsTo[id] = next;
    return next;
  }

  #stateNow(character: number, spend: SpendSteps): State {
    spend(STEPS.newState + STEPS.threadOfState * this.#threads.count);
    const before = kindOf(character, this.#alphabet.conditions);
    const { waiting } = this.#threads;
    return this.#states.getOrInsertComputed(`${String(before)} ${waiting.join(' ')}`, () => {
      this.#remembered += STATE_SIZE + waiting.length;
      return { waiting, before, leadsTo: [] };
    });
  }

  #matchesUncached(state: State, text: string, from: number, spend: SpendSteps): boolean {
    this.#threads.reset(state.waiting);
    for (let i = from, { before } = state; ; i += widthOf(before)) {
      const character = characterAt(text, i);
      const result = this.#consume(before, character, spend);
      if (result !== undefined) return result;
      before = character;
    }
  }

  /** Takes one character of {@link matches}, and returns its result if that is now certain. */
  #consume(before: number, character: number, spend: SpendSteps): boolean | undefined {
    const threads = this.#threads;
    if (before === NOTHING || !this.#isAnchored) threads.add(this.#start, 0);
    if (this.#advance(before, character, spend) !== NO_MATCH) return true;
    if (character === NOTHING || (this.#isAnchored && threads.count === 0)) return false;
    threads.dropRedundant();
    return undefined;
  }

  #advance(before: number, character: number, spend: SpendSteps): number {
    const start = this.#threads.advance(before, character);
    spend(STEPS.visit * (1 + this.#threads.visits));
    return start;
  }
}

function isAnchored({ inst, start }: CompiledProgram): boolean {
  let first = inst[start];
  while (first?.op === OPS.capture) first = inst[first.out];
  return first?.op === OPS.assertion && (first.arg & PLACES.textStart) !== 0;
}

function characterAt(text: string, index: number): number {
  return index < text.length ? (text.codePointAt(index) ?? NOTHING) : NOTHING;
}

function widthOf(character: number): number {
  return character > 0xffff ? 2 : 1;
}
