/**
 * Checks Raft's safety properties from outside the members (Raft figure 3.2): election safety, log
 * matching, leader completeness, state-machine safety, linearizable reads; and that no message is
 * sent before its state is durable (R1, R2). Knows the cores only by what they send and apply.
 */
import { InvariantError } from '../../base/assert';
import type { ConfState, Entry, Index, MemberId, Message, ReadState, Term } from '../core';
import { ConfChecker } from './conf-checker';
import type { CoreMember, CoreObserver, MemberSnapshot } from './core-member';

/** How often the interesting things happened: a run that reaches none of them shows nothing. */
export interface CheckCounts {
  leaders: number;
  applied: number;
  readsConfirmed: number;
  readsEnded: number;
  installed: number;
}

/** Watches all members of one cluster. */
export class CoreChecker implements Omit<CoreObserver, 'onSnapshotDue'> {
  readonly counts: CheckCounts = {
    leaders: 0,
    applied: 0,
    readsConfirmed: 0,
    readsEnded: 0,
    installed: 0,
  };
  /** The checker for membership invariants. */
  readonly configurations: ConfChecker;
  readonly #leaders = new Map<Term, MemberId>();
  /** The first entry applied at each index, at position index - 1. */
  readonly #committed: Entry[] = [];
  /** For each read, the highest index that any member had applied when it started. */
  readonly #reads = new Map<string, Index>();

  constructor(initial: ConfState) {
    this.configurations = new ConfChecker(initial);
  }

  /** Every entry that any member has applied. */
  get committed(): readonly Entry[] {
    return this.#committed;
  }

  /** To be called after each event of a member. */
  check(member: CoreMember): void {
    if (!member.isUp) return;
    const status = member.node.status();
    if (status.role !== 'leader') return;
    const known = this.#leaders.get(status.term);
    if (known === member.id) return;
    must(known === undefined, 'election safety: a term has one leader', {
      term: status.term,
      known,
      second: member.id,
    });
    this.#leaders.set(status.term, member.id);
    this.counts.leaders += 1;
    const base = member.log.firstIndex() - 1;
    for (const entry of this.#committed.slice(Math.max(0, base - 1))) {
      must(
        entry.term > status.term || member.node.termAt(entry.index) === entry.term,
        'leader completeness: a leader has all that is committed',
        { leader: member.id, term: status.term, index: entry.index },
      );
    }
  }

  /** Log matching: the same index and term mean the same log up to there. */
  checkLogs(members: readonly CoreMember[]): void {
    const up = members.filter((member) => member.isUp);
    for (const member of up) member.node.verify();
    for (const member of members) this.configurations.checkLog(member, this.#committed.length);
    for (const a of up) {
      for (const b of up) if (a.id < b.id) checkMatching(a, b);
    }
  }

  /** Records a read's start: it must see everything applied anywhere by now. */
  onAsked(
    member: CoreMember,
    key: { readonly incarnation: number; readonly counter: number },
  ): void {
    this.#reads.set(readName(member, key), this.#committed.length as Index);
  }

  onApplied(member: CoreMember, entry: Entry): void {
    this.counts.applied += 1;
    this.configurations.onApplied(member, entry);
    const known = this.#committed[entry.index - 1];
    if (known === undefined) {
      must(entry.index === this.#committed.length + 1, 'the log is committed without gaps', {
        index: entry.index,
      });
      this.#committed.push(entry);
      return;
    }
    must(isSameEntry(known, entry), 'state-machine safety: an index has one entry', {
      member: member.id,
      index: entry.index,
      term: entry.term,
      knownTerm: known.term,
    });
  }

  /** A snapshot is what was applied up to its index, configuration included (R42). */
  onInstalled(member: CoreMember, snapshot: MemberSnapshot): void {
    const { meta, applied } = snapshot;
    const values = { member: member.id, index: meta.index, term: meta.term };
    this.counts.installed += 1;
    must(applied.length === meta.index && applied.at(-1)?.term === meta.term, 'named', values);
    must(
      applied.every((entry, place) => isSameEntry(this.#committed[place], entry)),
      'state-machine safety: a snapshot is what was applied',
      values,
    );
    const known = JSON.stringify(member.confState);
    must(
      known === JSON.stringify(meta.confState),
      'a snapshot has its configuration (R42)',
      values,
    );
  }

  onRead(member: CoreMember, read: ReadState): void {
    const name = readName(member, read.key);
    const seen = this.#reads.get(name);
    must(seen !== undefined, 'a read that was asked ends, once', { name });
    this.#reads.delete(name);
    if (read.kind === 'leaderChanged') {
      this.counts.readsEnded += 1;
      return;
    }
    this.counts.readsConfirmed += 1;
    must(read.index >= seen, 'a read sees all that was acknowledged before it (R80, R81)', {
      name,
      index: read.index,
      acknowledged: seen,
    });
  }

  onSend(member: CoreMember, message: Message): void {
    const stored = member.durableHardState;
    const storedTerm = stored?.term ?? 0;
    const values = { from: message.from, kind: message.kind, term: message.term, storedTerm };
    // One Ready may hold responses of several terms, if they passed within one turn.
    const isTermStored = storedTerm >= message.term;
    switch (message.kind) {
      case 'requestVote':
      case 'appendEntries':
      case 'heartbeat':
        must(isTermStored, 'who acts in a term has stored it (R1)', values);
        break;
      case 'requestVoteResponse':
        must(isTermStored, 'a vote leaves when its term is durable (R1)', values);
        if (message.isGranted && storedTerm === message.term) {
          must(stored?.vote === message.to, 'a vote leaves when it is durable (R1)', values);
        }
        break;
      case 'appendEntriesResponse':
        must(isTermStored, 'an answer leaves when its term is durable (R1)', values);
        if (message.result.kind === 'accepted' && storedTerm === message.term) {
          const { matchIndex } = message.result;
          must(member.log.lastIndex() >= matchIndex, 'what is acknowledged is durable (R1)', {
            ...values,
            matchIndex,
          });
        }
        break;
      case 'installSnapshotResponse':
        must(isTermStored, 'an answer leaves when its term is durable (R1)', values);
        must(member.log.lastIndex() >= message.index, 'what is acknowledged is durable (R1, R43)', {
          ...values,
          index: message.index,
        });
        break;
      default:
        break;
    }
  }
}

function isSameEntry(a: Entry | undefined, b: Entry): boolean {
  return a?.term === b.term && a.kind === b.kind && Buffer.compare(a.data, b.data) === 0;
}

function readName(
  member: CoreMember,
  key: { readonly incarnation: number; readonly counter: number },
): string {
  return `${member.id}/${key.incarnation}/${key.counter}`;
}

function checkMatching(a: CoreMember, b: CoreMember): void {
  let agreeAt = 0;
  const lastIndex = Math.min(a.node.status().lastIndex, b.node.status().lastIndex);
  for (let index = lastIndex as Index; index > 0; index = (index - 1) as Index) {
    const own = a.node.termAt(index);
    const other = b.node.termAt(index);
    // Below this one of the two has released its log.
    if (own === undefined || other === undefined) return;
    if (own === other && agreeAt === 0) agreeAt = index;
    must(own === other || agreeAt === 0, 'log matching', { a: a.id, b: b.id, index, agreeAt });
  }
}

function must(holds: boolean, what: string, values: Record<string, unknown>): asserts holds {
  if (!holds) throw new InvariantError(what, values);
}
