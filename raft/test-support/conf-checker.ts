/**
 * Checks membership invariants from outside: all members reach the same configurations, the quorums
 * of consecutive configurations overlap (R51, R53), and no member writes a change before the
 * previous one is applied somewhere (R50, R51). It finds quorums by trying every set of members,
 * and so shares no logic with the core.
 */
import { InvariantError } from '../../base/assert';
import type { ConfState, Entry, Index, MemberId } from '../core';
import type { CoreMember } from './core-member';

/** A configuration that some member has applied. */
interface Known {
  readonly index: Index;
  readonly confState: ConfState;
}

/** Watches the configurations of one cluster. */
export class ConfChecker {
  /** In ascending index order, starting with the initial one. */
  readonly #known: Known[];

  constructor(initial: ConfState) {
    this.#known = [{ index: 0 as Index, confState: initial }];
  }

  /** How many changes were applied. */
  get changes(): number {
    return this.#known.length - 1;
  }

  /** The newest configuration that any member has applied. */
  get newest(): ConfState {
    return (this.#known.at(-1) as Known).confState;
  }

  /** Whether any member has applied this member's removal (R56). */
  isRemoved(id: MemberId): boolean {
    const isMember = ({ confState }: Known): boolean => membersOf(confState).includes(id);
    return this.#known.some(isMember) && !isMember(this.#known.at(-1) as Known);
  }

  /** A member has applied an entry, and is in the configuration after it. */
  onApplied(member: CoreMember, entry: Entry): void {
    if (entry.kind === 'confChange') this.#onConfiguration(member, entry.index);
  }

  /** Checks that the log holds at most one change that no member has applied. */
  checkLog(member: CoreMember, appliedAnywhere: number): void {
    const { log } = member;
    const from = Math.max(log.firstIndex(), appliedAnywhere + 1) as Index;
    const end = (log.lastIndex() + 1) as Index;
    if (from >= end) return;
    const changes = log.entries(from, end, Infinity).filter(({ kind }) => kind === 'confChange');
    if (changes.length > 1) {
      throw new InvariantError('one unapplied change of the membership at most (R51)', {
        member: member.id,
        indexes: changes.map(({ index }) => index).join(' '),
        appliedAnywhere,
      });
    }
  }

  #onConfiguration(member: CoreMember, index: Index): void {
    const { confState } = member.node.status();
    const known = this.#known.find((each) => each.index === index);
    if (known === undefined) {
      const before = this.#known.at(-1) as Known;
      checkOverlap(before.confState, confState);
      this.#known.push({ index, confState });
    } else if (JSON.stringify(known.confState) !== JSON.stringify(confState)) {
      throw new InvariantError('all members have the same configurations', {
        member: member.id,
        index,
        known: JSON.stringify(known.confState),
        own: JSON.stringify(confState),
      });
    }
  }
}

function membersOf(confState: ConfState): readonly MemberId[] {
  const { voters, votersOutgoing, learners, learnersNext } = confState;
  return [...voters, ...votersOutgoing, ...learners, ...learnersNext];
}

function checkOverlap(before: ConfState, after: ConfState): void {
  const ids = [
    ...new Set([before, after].flatMap((each) => [...each.voters, ...each.votersOutgoing])),
  ];
  for (let set = 0; set < 2 ** ids.length; set++) {
    const inside = new Set(ids.filter((_, place) => (set >> place) % 2 === 1));
    const outside = new Set(ids.filter((id) => !inside.has(id)));
    if (!decides(before, inside) || !decides(after, outside)) continue;
    throw new InvariantError('quorums of configurations that follow each other meet', {
      before: JSON.stringify(before),
      after: JSON.stringify(after),
      quorum: [...inside].join(' '),
    });
  }
}

/** Whether these members are a majority of both halves of the configuration. */
function decides(confState: ConfState, ids: ReadonlySet<MemberId>): boolean {
  return [confState.voters, confState.votersOutgoing].every(
    (half) => half.length === 0 || half.filter((id) => ids.has(id)).length * 2 > half.length,
  );
}
