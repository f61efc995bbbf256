/**
 * Keeps a member's peers in step with the member table, which it reads after each applied batch or
 * snapshot. That table is the only source of membership (R59).
 */
import { NO_ID } from '../../base/encoding/hex-id';
import { KeelsonError } from '../../base/error';
import type { MemberId } from '../core';
import { raftError } from '../errors';
import type { PeerOptions, Transport } from '../transport';
import { afterContact, type MemberTable, type PeerAddress } from './member-table';
import type { Proposer } from './proposer';

/** The command that records which log a member was seen with. */
export interface LogIdRecord {
  readonly kind: 'logId';
  readonly memberId: string;
  readonly logId: string;
  readonly incarnation: number;
}

/**
 * The transport's peers: all members of the table, plus the `seeds` that it does not know yet.
 * Without those, a leader unknown to a joining or long-absent member could not reach it. Being a
 * peer does not imply membership.
 */
export function peersOf(
  { members, removed }: MemberTable,
  seeds: readonly PeerAddress[],
): readonly PeerOptions[] {
  const unknown = seeds.filter(({ memberId }) => !members.has(memberId) && !removed.has(memberId));
  return [
    ...unknown.map(({ memberId, name, address }) => ({ id: memberId as MemberId, name, address })),
    ...[...members.values()].map(({ memberId, name, address, logId, incarnation }) => ({
      id: memberId as MemberId,
      name,
      address,
      configuredAddress: seeds.find((seed) => seed.name === name)?.address,
      ...(logId !== NO_ID && { logId, incarnation }),
    })),
  ];
}

/** The member table, transport and proposer that {@link MemberPeers} connects. */
export interface MemberPeersOptions {
  readonly memberId: string;
  readonly table: () => MemberTable;
  /** The members named in this member's own configuration. */
  readonly seeds: readonly PeerAddress[];
  readonly transport: Pick<Transport, 'setPeers'>;
  readonly proposer: Pick<Proposer, 'leadership' | 'onLeadershipChange'>;
  readonly submit: (record: LogIdRecord) => Promise<unknown>;
  /** Called after the table has changed. */
  readonly onChange: () => void;
  /** This member's own log identity, to be recorded in the table (R66). */
  readonly own: { readonly logId: string; readonly incarnation: number };
}

/** Keeps peers, and what is known of their logs, in step with the table. */
export class MemberPeers {
  readonly #options: MemberPeersOptions;
  readonly #seen = new Map<string, { readonly logId: string; readonly incarnation: number }>();
  readonly #stopListening: () => void;
  #table: MemberTable;
  #isRecording = false;
  #isStopped = false;

  constructor(options: MemberPeersOptions) {
    this.#options = options;
    this.#table = options.table();
    this.#seen.set(options.memberId, options.own);
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#record());
  }

  /** Updates the peers if the table has changed. Throws if it has learnt of another own log. */
  update(): void {
    const before = this.#table;
    this.#table = this.#options.table();
    if (this.#table === before) return;
    const { memberId, own, seeds, transport, onChange } = this.#options;
    // A leader may send the record before it applies that, and rejects this member. Its promotion
    // follows, and it would then count its own vote (R66).
    const isNews = logIn(before, memberId) === undefined;
    if (isNews && (logIn(this.#table, memberId) ?? own.logId) !== own.logId) throw otherLogError();
    // A member that applies its own removal does not stop yet. It may be the only one that knows
    // the removal is committed, and the others may need its messages or its vote to learn that
    // (R54). It stops when one of them has, and dismisses it.
    transport.setPeers(peersOf(this.#table, seeds));
    onChange();
    this.#record();
  }

  /** Notes the log identity from a member's hello. */
  contact(memberId: string, logId: string, incarnation: number): void {
    this.#seen.set(memberId, { logId, incarnation });
    this.#record();
  }

  /**
   * On the leader, resolves with whether the table has the member's log. That must precede its
   * promotion, so that all who count the member reject it if it returns without the log (R66).
   */
  async recordLogOf(memberId: string): Promise<boolean> {
    const { table, submit } = this.#options;
    const isRecorded = (): boolean => logIn(table(), memberId) !== undefined;
    const seen = this.#seen.get(memberId);
    if (seen !== undefined && !isRecorded()) {
      await submit({ kind: 'logId', memberId, logId: seen.logId, incarnation: seen.incarnation });
    }
    return isRecorded();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
  }

  /** On the leader, proposes the log identities that it has seen and the table lacks (R66). */
  #record(): void {
    if (this.#isRecording || this.#isStopped || !this.#options.proposer.leadership().isLeader)
      return;
    for (const [memberId, { logId, incarnation }] of this.#seen) {
      if (afterContact(this.#table, { memberId, logId, incarnation }) === this.#table) continue;
      this.#isRecording = true;
      this.#options.submit({ kind: 'logId', memberId, logId, incarnation }).then(
        () => {
          this.#isRecording = false;
          this.#record();
        },
        (error: unknown) => {
          // Retried at the next change of leader or table.
          this.#isRecording = false;
          if (!(error instanceof KeelsonError)) throw error;
        },
      );
      return;
    }
  }
}

function logIn({ members }: MemberTable, memberId: string): string | undefined {
  const logId = members.get(memberId)?.logId;
  return logId === NO_ID ? undefined : logId;
}

function otherLogError(): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    'This member has run on another directory, and may have voted there. Put that directory ' +
      'back, or remove the member and add a new one. The file "rejected" prevents further starts',
    // The next start would find the record applied, and go on.
    { details: { isOldCopy: true } },
  );
}
