/** Polls the store's members on request, and notices elections between polls. */
import type { Clock } from '../../../base/ports/clock';
import type { ClusterReport, Election, Member } from './contract';
import type { WriteStats } from './write-stats';

/** Reaches the members of a replicated store. */
export interface MemberSource {
  readonly storage: 'keelson' | 'etcd';
  /** Asks each member directly. One that stays silent is unreachable. Polls may overlap. */
  poll(timeoutMs: number): Promise<readonly Member[]>;
}

/** Keeps the report current while a member is silent. */
const MEMBER_TIMEOUT_MS = 800;
/** A member on a busy machine may need this long. Until then it is only slow. */
const SLOW_MEMBER_TIMEOUT_MS = 5000;

/** After a longer pause between polls, the time of an election would be a guess. */
const POLL_GAP_MS_MAX = 10_000;

/** The state behind `GET cluster`. */
export class ClusterMonitor {
  readonly #clock: Clock;
  readonly #writes: WriteStats;
  readonly #source: MemberSource | undefined;
  #polling: Promise<readonly Member[]> | undefined;
  #polledMs = -Infinity;
  /** Only a leader of a later term was elected during the present series of polls. */
  #knownTerm: number | undefined;
  #elections: Election[] = [];
  /** The addresses of the members that have failed, or have missed the longer timeout. */
  #down = new Set<string>();
  #longPoll: Promise<void> | undefined;

  constructor(clock: Clock, writes: WriteStats, source: MemberSource | undefined) {
    this.#clock = clock;
    this.#writes = writes;
    this.#source = source;
  }

  /** Concurrent calls share one poll. */
  async report(): Promise<ClusterReport> {
    this.#polling ??= this.#poll().finally(() => (this.#polling = undefined));
    const members = await this.#polling;
    const writes = this.#writes.samples();
    this.#elections = this.#elections.filter(({ timeMs }) => timeMs >= (writes[0]?.timeMs ?? 0));
    return {
      storage: this.#source?.storage ?? 'memory',
      timeMs: this.#clock.wallMs(),
      members,
      elections: this.#elections,
      writes,
    };
  }

  async #poll(): Promise<readonly Member[]> {
    const timeMs = this.#clock.wallMs();
    const members = this.#source === undefined ? [] : await this.#ask(this.#source);
    if (timeMs - this.#polledMs > POLL_GAP_MS_MAX) this.#knownTerm = undefined;
    this.#knownTerm ??= currentTerm(members);
    for (const member of members) {
      if (!member.reachable || member.role !== 'leader') continue;
      if (member.term <= (this.#knownTerm ?? Infinity)) continue;
      this.#knownTerm = member.term;
      this.#elections.push({ timeMs, term: member.term, leader: member.name });
    }
    this.#polledMs = timeMs;
    return members;
  }

  async #ask(source: MemberSource): Promise<readonly Member[]> {
    const startMs = this.#clock.monotonicMs();
    const members = await source.poll(MEMBER_TIMEOUT_MS);
    // A timer may fire a little early.
    const hasWaited = this.#clock.monotonicMs() - startMs > 0.9 * MEMBER_TIMEOUT_MS;
    const missing = missingOf(members);
    this.#down = hasWaited ? missing.intersection(this.#down) : missing;
    if (hasWaited && missing.size > 0) this.#longPoll ??= this.#askLonger(source);
    return members.map((member) =>
      member.reachable || this.#down.has(member.address) ? member : { ...member, slow: true },
    );
  }

  async #askLonger(source: MemberSource): Promise<void> {
    // No request waits for this poll. The next short one meets the same error, and reports it.
    const members = await source.poll(SLOW_MEMBER_TIMEOUT_MS).catch(() => []);
    this.#down = missingOf(members);
    this.#longPoll = undefined;
  }
}

function missingOf(members: readonly Member[]): Set<string> {
  return new Set(members.filter((member) => !member.reachable).map(({ address }) => address));
}

/** Undefined unless a leader or a majority has responded: the others may have missed a term. */
function currentTerm(members: readonly Member[]): number | undefined {
  const reachable = members.filter((member) => member.reachable);
  const isKnown =
    reachable.length > members.length / 2 || reachable.some(({ role }) => role === 'leader');
  return isKnown ? Math.max(...reachable.map(({ term }) => term)) : undefined;
}
