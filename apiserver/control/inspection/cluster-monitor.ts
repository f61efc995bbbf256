/** Polls the store's members on request, and notices elections between polls. */
import type { Clock } from '../../../base/ports/clock';
import type { ClusterReport, Election, Member } from './contract';
import type { WriteStats } from './write-stats';

/** Reaches the members of a replicated store. */
export interface MemberSource {
  readonly storage: 'keelson' | 'etcd';
  /** Asks each member directly. One that does not respond in time is reported as unreachable. */
  poll(timeoutMs: number): Promise<readonly Member[]>;
}

const MEMBER_TIMEOUT_MS = 800;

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
    const members = (await this.#source?.poll(MEMBER_TIMEOUT_MS)) ?? [];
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
}

/** Undefined unless a leader or a majority has responded: the others may have missed a term. */
function currentTerm(members: readonly Member[]): number | undefined {
  const reachable = members.filter((member) => member.reachable);
  const isKnown =
    reachable.length > members.length / 2 || reachable.some(({ role }) => role === 'leader');
  return isKnown ? Math.max(...reachable.map(({ term }) => term)) : undefined;
}
