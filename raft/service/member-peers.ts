/**
 * What a member does as its members change: it hears the table after every batch, and after a
 * snapshot. Who counts comes from there and from nowhere else (R59).
 */
import { NO_ID } from '../../base/encoding/hex-id';
import { KeelsonError } from '../../base/error';
import type { MemberId } from '../core';
import type { PeerOptions, Transport } from '../transport';
import type { Proposer } from './proposer';

/** Where a member listens, and the name in its certificate. */
export interface PeerAddress {
  readonly memberId: string;
  readonly name: string;
  readonly address: string;
}

/** A member in the table. Its `logId` is `NO_ID` until the leader has recorded one (R66). */
export interface PeerRecord extends PeerAddress {
  readonly logId: string;
  readonly incarnation: number;
}

/** The replicated member table, by member id. It is replaced on a change, never mutated. */
export interface PeerTable {
  readonly members: ReadonlyMap<string, PeerRecord>;
  readonly removed: { has(memberId: string): boolean };
}

/** The command that records which log a member was seen with. */
export interface LogIdRecord {
  readonly kind: 'logId';
  readonly memberId: string;
  readonly logId: string;
  readonly incarnation: number;
}

/**
 * The peers of a transport: all members of the table, and of `seeds` those that it does not know
 * yet. A member that joins, or that was away while others came, could not be reached otherwise by
 * a leader that it never heard of; whether somebody counts is not decided here.
 */
export function peersOf(
  { members, removed }: PeerTable,
  seeds: readonly PeerAddress[],
): readonly PeerOptions[] {
  const unknown = seeds.filter(({ memberId }) => !members.has(memberId) && !removed.has(memberId));
  return [
    ...unknown.map(({ memberId, name, address }) => ({ id: memberId as MemberId, name, address })),
    ...[...members.values()].map(({ memberId, name, address, logId, incarnation }) => ({
      id: memberId as MemberId,
      name,
      address,
      ...(logId !== NO_ID && { logId, incarnation }),
    })),
  ];
}

/** What it is made of. */
export interface MemberPeersOptions {
  readonly memberId: string;
  readonly table: () => PeerTable;
  /** As the configuration of this member names them. */
  readonly seeds: readonly PeerAddress[];
  readonly transport: Pick<Transport, 'setPeers'>;
  readonly proposer: Pick<Proposer, 'leadership' | 'onLeadershipChange'>;
  readonly submit: (record: LogIdRecord) => Promise<unknown>;
  /** The table is another one now. */
  readonly onChange: () => void;
  /** This member's own log, for the others to know (R66). */
  readonly own: { readonly logId: string; readonly incarnation: number };
}

/** Keeps peers, and what is known of their logs, in step with the table. */
export class MemberPeers {
  readonly #options: MemberPeersOptions;
  readonly #seen = new Map<string, { readonly logId: string; readonly incarnation: number }>();
  readonly #stopListening: () => void;
  #table: PeerTable;
  #isRecording = false;
  #isStopped = false;

  constructor(options: MemberPeersOptions) {
    this.#options = options;
    this.#table = options.table();
    this.#seen.set(options.memberId, options.own);
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#record());
  }

  /** The table may be another one now. */
  update(): void {
    const { table, seeds, transport, onChange } = this.#options;
    const before = this.#table;
    this.#table = table();
    if (this.#table === before) return;
    // A member that reads of its own removal does not end yet: it may be the only one that knows
    // that the removal is committed, and the others may need its word, or its vote, to learn it
    // (R54). It ends when one of them has learnt it and dismisses it.
    transport.setPeers(peersOf(this.#table, seeds));
    onChange();
    this.#record();
  }

  /** A member said hello with this log. */
  contact(memberId: string, logId: string, incarnation: number): void {
    this.#seen.set(memberId, { logId, incarnation });
    this.#record();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
  }

  /** The leader writes down what it has seen and the table does not say (R66). */
  #record(): void {
    if (this.#isRecording || this.#isStopped || !this.#options.proposer.leadership().isLeader)
      return;
    for (const [memberId, { logId, incarnation }] of this.#seen) {
      const member = this.#table.members.get(memberId);
      if (member === undefined) continue;
      const isNews = member.logId === NO_ID || member.incarnation < incarnation;
      if (!isNews || (member.logId !== NO_ID && member.logId !== logId)) continue;
      this.#isRecording = true;
      this.#options.submit({ kind: 'logId', memberId, logId, incarnation }).then(
        () => {
          this.#isRecording = false;
          this.#record();
        },
        (error: unknown) => {
          // The next leader, or the next change, brings the next opportunity.
          this.#isRecording = false;
          if (!(error instanceof KeelsonError)) throw error;
        },
      );
      return;
    }
  }
}
