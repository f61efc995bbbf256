/**
 * Follows the members that are catching up with a leader, from one sample of their progress to the
 * next. It decides which entries they are owed (R113), and whether writes must pause (R112).
 *
 *   current --gets a snapshot, or advances while it is far behind--> catching up
 *   catching up --has applied what was committed one sample ago--> current
 *   catching up --makes no progress for a minute--> stuck, until it makes some
 */
import { assert } from '../../base/assert';
import type { MemberId, ProgressStatus } from '../core';

/** The time between two samples. */
export const SAMPLE_MS = 1_000;
/** A member is far behind if it lacks what was committed this many samples ago. */
const BEHIND_SAMPLES = 3;
/** Without progress for this many samples a member is stuck. A snapshot's transfer has the same. */
const STUCK_SAMPLES = 60;
/** Writers get this share of a member's rate, and it catches up with the rest. */
const WRITERS_SHARE = 3 / 4;
/** No pauses for a member slower than this share of the write rate: they halve the rate at most. */
const HOPELESS_SHARE = 1 / 4;
/** Pauses that have not reduced a member's lag after this many samples are suspended. */
const TRIAL_SAMPLES = 30;
const SUSPENDED_SAMPLES = 600;

/** The verdicts of one sample. */
interface Verdicts {
  /** Writes must pause for these members until the next sample. */
  readonly slow: MemberId[];
  /** The pauses for these have failed, and are now suspended. */
  readonly tooSlow: MemberId[];
}

interface Member {
  applied: number;
  idleSamples: number;
  isCatchingUp: boolean;
  /** Whether it had applied what was committed at the oldest sample that is kept. */
  isClose?: boolean;
  /** The entries that it could have spared the writers since it began to catch up. */
  lead: number;
  /** The member's lag when the current series of pauses began, and the samples taken since. */
  trial?: { readonly lag: number; samples: number } | undefined;
  /** The sample from which on it may cause pauses again. */
  suspendedUntil?: number;
}

/** A leader's view of the others. */
export class Laggards {
  #members = new Map<MemberId, Member>();
  /** The commitIndex at the last samples, newest first. */
  #commits: number[] = [];
  #samples = 0;

  /** Forgets everything, as when a term ends. */
  reset(): void {
    this.#members.clear();
    this.#commits = [];
  }

  /** Whether the member has fallen behind or got a snapshot, and has not caught up since. */
  isCatchingUp(id: MemberId): boolean {
    return this.#members.get(id)?.isCatchingUp ?? false;
  }

  /** Whether the last sample showed the member close behind. It is false until there is one. */
  keepsUp(id: MemberId): boolean {
    const member = this.#members.get(id);
    return member?.isClose === true && !member.isCatchingUp;
  }

  isStuck(id: MemberId): boolean {
    return (this.#members.get(id)?.idleSamples ?? 0) >= STUCK_SAMPLES;
  }

  /** Whether to keep entries for a member. It may be silent while it installs a snapshot. */
  isOwedEntries({ id, isRecentlyActive }: ProgressStatus): boolean {
    return !this.isStuck(id) && (isRecentlyActive || this.isCatchingUp(id));
  }

  /** A snapshot is on its way to the member. */
  noteSnapshot(id: MemberId): void {
    this.#members.set(id, { applied: 0, idleSamples: 0, isCatchingUp: true, lead: 0 });
  }

  sample(commitIndex: number, others: readonly ProgressStatus[]): Verdicts {
    const before = this.#members;
    const written = commitIndex - (this.#commits[0] ?? commitIndex);
    assert(written >= 0, 'the commit index never decreases', { commitIndex, written });
    const verdicts: Verdicts = { slow: [], tooSlow: [] };
    this.#samples += 1;
    this.#members = new Map();
    for (const { id, match, unapplied, needsSnapshot } of others) {
      const member = before.get(id) ?? { applied: 0, idleSamples: 0, isCatchingUp: false, lead: 0 };
      this.#members.set(id, member);
      const applied = needsSnapshot ? 0 : match - unapplied;
      // The step from 0 is a snapshot or a first response, and says nothing about a rate.
      const isMeasured = member.applied > 0 && applied > 0;
      const advanced = isMeasured ? applied - member.applied : 0;
      const isCurrent = applied > 0 && applied >= (this.#commits[0] ?? commitIndex);
      member.idleSamples = isCurrent || applied > member.applied ? 0 : member.idleSamples + 1;
      member.applied = applied;
      member.isClose = applied >= (this.#commits.at(-1) ?? commitIndex);
      if (isCurrent) Object.assign(member, { isCatchingUp: false, lead: 0, trial: undefined });
      member.isCatchingUp ||= advanced > 0 && applied < (this.#commits[BEHIND_SAMPLES - 1] ?? 0);
      const isSuspended = this.#samples < (member.suspendedUntil ?? 0);
      if (!member.isCatchingUp || !isMeasured || isSuspended) continue;
      // Short gaps count, or a member that advances in bursts would seem fast. Outages do not.
      if (member.idleSamples <= BEHIND_SAMPLES) member.lead += WRITERS_SHARE * advanced - written;
      if (advanced <= 0) continue;
      if (member.lead >= 0 || advanced < HOPELESS_SHARE * written) continue;
      verdicts[this.#judge(member, commitIndex - applied)].push(id);
    }
    this.#commits = [commitIndex, ...this.#commits.slice(0, BEHIND_SAMPLES - 1)];
    return verdicts;
  }

  /** Counts a sample with pauses for the member, unless those before it have not helped. */
  #judge(member: Member, lag: number): keyof Verdicts {
    const trial = (member.trial ??= { lag, samples: 0 });
    assert(trial.samples <= TRIAL_SAMPLES, 'a trial of pauses ends', { samples: trial.samples });
    if (trial.samples++ < TRIAL_SAMPLES) return 'slow';
    member.trial = undefined;
    if (lag < trial.lag) return 'slow';
    member.lead = 0;
    member.suspendedUntil = this.#samples + SUSPENDED_SAMPLES;
    return 'tooSlow';
  }
}
