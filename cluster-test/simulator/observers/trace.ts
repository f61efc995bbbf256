/**
 * The last events of a run, for diagnosing a failure: one lane per member, and one for all other
 * processes. Lines are formatted lazily.
 */

import type { Message, RaftNode } from '../../../raft';

/** A text, or a function that produces it on demand. */
export type TraceText = string | (() => string);

interface TraceEvent {
  readonly atMs: number;
  readonly event: number;
  readonly lane: string;
  readonly text: TraceText;
}

/** The lane of all processes that are not members. */
const OTHERS = 'others';
const LANE_COLUMNS = 34;

/** A ring buffer of the newest events. */
export class Trace {
  readonly #lanes: readonly string[];
  readonly #limit: number;
  readonly #ring: TraceEvent[] = [];
  #next = 0;
  /** Called with each line as it is added. This slows a run down. */
  onLine: ((line: string) => void) | undefined;

  constructor(members: readonly string[], limit = 200) {
    this.#lanes = [...members, OTHERS];
    this.#limit = limit;
  }

  /** Adds an event to the lane of `who`. */
  add(now: { readonly event: number; readonly atMs: number }, who: string, text: TraceText): void {
    const lane = this.#lanes.includes(who) ? who : OTHERS;
    const event = { ...now, lane, text };
    this.#ring[this.#next] = event;
    this.#next = (this.#next + 1) % this.#limit;
    this.onLine?.(this.#line(event));
  }

  /** The newest events, oldest first, under a line that names the lanes. */
  lines(): readonly string[] {
    const { length } = this.#ring;
    const from = length < this.#limit ? 0 : this.#next;
    const events = this.#ring.map((_, i) => this.#ring[(from + i) % length] as TraceEvent);
    return [this.head(), ...events.map((event) => this.#line(event))];
  }

  /** The names of the lanes. */
  head(): string {
    const lanes = this.#lanes.map((lane) => lane.padEnd(LANE_COLUMNS));
    return `${'ms'.padStart(11)} ${'event'.padStart(8)}  ${lanes.join('|')}`.trimEnd();
  }

  #line({ atMs, event, lane, text }: TraceEvent): string {
    const shown = typeof text === 'string' ? text : text();
    const lanes = this.#lanes.map((each) => (each === lane ? shown : '').padEnd(LANE_COLUMNS));
    return `${atMs.toFixed(3).padStart(11)} ${`${event}`.padStart(8)}  ${lanes.join('|')}`.trimEnd();
  }
}

/** Formats a message for the trace: recipient, kind, term and key indexes. */
export function sayMessage(message: Message): string {
  const { kind, to, term } = message;
  const short = kind.replace('Response', ' answer');
  return `> ..${to.slice(-2)} ${short} t${term} ${numbersOf(message)}`.trimEnd();
}

function numbersOf(message: Message): string {
  switch (message.kind) {
    case 'appendEntries': {
      const { prevIndex, prevTerm, entries, commitIndex } = message;
      return `${prevIndex}/t${prevTerm} +${entries.length} c${commitIndex}`;
    }
    case 'appendEntriesResponse': {
      const { result } = message;
      if (result.kind === 'accepted') return `up to ${result.matchIndex}`;
      return result.kind === 'rejected' ? `no, hint ${result.hintIndex}` : 'stale';
    }
    case 'preVote':
    case 'requestVote':
      return `has ${message.lastIndex}/t${message.lastTerm}`;
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return message.isGranted ? 'yes' : 'no';
    case 'heartbeat':
      return `c${message.commitIndex} r${message.readBatch}`;
    case 'readIndexResponse':
      return `${message.index}`;
    default:
      return '';
  }
}

/** Formats a status for the trace: role, term and configuration size. */
export function sayStatus({ role, term, confState }: ReturnType<RaftNode['status']>): string {
  const { voters, votersOutgoing, learners } = confState;
  const outgoing = votersOutgoing.length > 0 ? `/${votersOutgoing.length}` : '';
  const members = `${voters.length}${outgoing}${learners.length > 0 ? `+${learners.length}` : ''}`;
  return `* ${role} t${term} of ${members}`;
}
