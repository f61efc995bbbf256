/**
 * The driver's `StateMachine` for a program's `apply`, `snapshot` and `restore` (Raft §5.1).
 *
 * The state lives in memory. It is durable as of the snapshot file, and the WAL is released only up
 * to that file (R40). Results and snapshots leave through the agreement gate (R96).
 */
import { types } from 'node:util';
import { describeThrown } from '../../base/thrown';
import {
  decodeConfChange,
  membersOf,
  type ConfState,
  type Entry,
  type Index,
  type SnapshotMeta,
} from '../core';
import { raftError, type RaftError } from '../errors';
import type { StateMachine } from '../node';
import { afterConfChange, type PeerAddress, type ProposalTracker } from '../service';
import type { SnapshotSink, StateSnapshot } from '../transport';
import type { WalIdentity } from '../wal';
import type { Agreement } from './agreement';
import type { AgreementGate } from './agreement-gate';
import { decodeEntry, type ProposalEntry } from './entry-codec';
import {
  afterLogId,
  loadTable,
  storeTable,
  type LogIdEntry,
  type FoundedTable,
} from './member-table';
import type { EmbeddedOptions } from './options';
import { lastOutcomes } from './outcomes';
import type { StoredSnapshot } from './snapshot-file';
import { SnapshotKeeper } from './snapshot-keeper';
import { decodeState, encodeState } from './state-codec';
import { decodeValue } from './value-codec';

/**
 * The throws that a snapshot keeps, for a peer that replays its log. That covers about three
 * snapshot intervals: its own, and the log that the leader retains.
 */
const THROWS_KEPT = { intervals: 4, min: 1_000, max: 100_000 } as const;

/** The rest of the member. Its functions are called only once entries arrive. */
export interface MachineOwner {
  readonly identity: WalIdentity;
  readonly agreement: Agreement;
  readonly gate: AgreementGate;
  readonly proposals: () => ProposalTracker<unknown>;
  /** The applied index has risen, and the member table may have changed. */
  readonly onApplied: (index: number) => void;
}

/** Applies entries to the program's state and to the member table. */
export class ProgramMachine implements StateMachine {
  readonly snapshots: SnapshotKeeper;
  readonly #options: EmbeddedOptions;
  readonly #owner: MachineOwner;
  #applied: SnapshotMeta;
  #table: FoundedTable;

  /** Restores the program's state from `snapshot`. */
  constructor(options: EmbeddedOptions, snapshot: StoredSnapshot, owner: MachineOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#applied = snapshot.meta;
    this.#table = loadTable(snapshot.table);
    this.snapshots = new SnapshotKeeper(options, snapshot, {
      capture: () => this.#capture(),
      whenAgreed: (query, deadlineMs) => owner.gate.whenAgreed(query, deadlineMs),
      disputedIndex: () => owner.agreement.disputedIndex(),
      onSaved: ({ outcomes }) => owner.agreement.forgetUpTo(outcomes?.since ?? 0),
    });
    this.#restore(snapshot, decodeState(snapshot.state));
  }

  get table(): FoundedTable {
    return this.#table;
  }

  applied(): SnapshotMeta {
    return this.#applied;
  }

  durableAppliedIndex(): Index {
    return this.snapshots.durable.meta.index;
  }

  stateSizeOnDisk(): number {
    return this.snapshots.durable.bytes;
  }

  async apply(entries: readonly Entry[], confState: ConfState): Promise<void> {
    const { agreement, gate, proposals, onApplied } = this.#owner;
    const pause = gate.pause();
    if (pause !== undefined) await pause;
    try {
      for (const entry of entries) {
        if (entry.kind === 'confChange') this.#applyConfChange(entry, confState);
        else if (entry.data.length > 0) this.#applyProposal(decodeEntry(entry.data), entry);
        this.#applied = { index: entry.index, term: entry.term, confState };
      }
    } catch (error) {
      // The state is somewhere within the batch, and the driver has yet to learn of the failure.
      gate.stop();
      throw error;
    }
    agreement.applied(this.#applied.index);
    gate.update();
    proposals().termApplied(this.#applied.term);
    onApplied(this.#applied.index);
    this.snapshots.applied(entries);
  }

  snapshot(): Promise<StateSnapshot> {
    return this.snapshots.open();
  }

  receive(_id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    return Promise.resolve(this.snapshots.receive(meta, header));
  }

  async install(meta: SnapshotMeta): Promise<void> {
    const { gate, proposals, onApplied } = this.#owner;
    const snapshot = this.snapshots.takeReceived(meta);
    // First, so that a state which this Node.js cannot read does not replace the file.
    const state = decodeState(snapshot.state);
    await this.snapshots.install(snapshot);
    this.#restore(snapshot, state);
    this.#applied = meta;
    this.#table = loadTable(snapshot.table);
    gate.discardResults();
    gate.update();
    proposals().installed(meta.term);
    onApplied(meta.index);
  }

  installed(): Promise<void> {
    return Promise.resolve();
  }

  #applyConfChange({ data }: Entry, confState: ConfState): void {
    const { context } = decodeConfChange(data);
    const added = context.length === 0 ? [] : (decodeValue(context) as PeerAddress[]);
    this.#table = afterConfChange(this.#table, membersOf(confState), added);
  }

  #applyProposal(proposal: ProposalEntry, { index, term }: Entry): void {
    const { identity, proposals } = this.#owner;
    const { memberId, incarnation, counter, fence } = proposal;
    const isOwn = memberId === identity.memberId && incarnation === identity.incarnation;
    const waiting = isOwn ? proposals() : undefined;
    if (fence !== term) {
      waiting?.fencedOut(counter, fence);
    } else if (proposal.kind === 'logId') {
      this.#table = afterLogId(this.#table, decodeValue(proposal.value) as LogIdEntry);
      waiting?.resolve(counter, undefined);
    } else {
      const outcome = this.#applyCommand(decodeValue(proposal.value), index);
      if (waiting !== undefined) this.#withhold(waiting, counter, index, outcome);
    }
  }

  /** Calls the program's `apply`. A throw is no failure if it happens on every member. */
  #applyCommand(command: unknown, index: number): PromiseSettledResult<unknown> {
    const { machine, logger } = this.#options;
    let value: unknown;
    try {
      value = machine.apply(command, index);
    } catch (reason) {
      this.#owner.agreement.threw(index);
      logger.warn('apply threw', { index, error: describeThrown(reason) });
      return { status: 'rejected', reason };
    }
    requireSynchronous('apply', value);
    return { status: 'fulfilled', value };
  }

  #withhold(
    waiting: ProposalTracker<unknown>,
    counter: number,
    index: number,
    outcome: PromiseSettledResult<unknown>,
  ): void {
    waiting.withhold(counter);
    this.#owner.gate.hold({
      index,
      release: () => {
        if (outcome.status === 'fulfilled') waiting.resolve(counter, outcome.value);
        else waiting.reject(counter, applyFailed(outcome.reason));
      },
      discard: () => {
        const message = 'Write outcome unknown: a snapshot replaced the state';
        waiting.reject(counter, raftError('RAFT_OUTCOME_UNKNOWN', message));
      },
    });
  }

  #restore({ meta, outcomes }: StoredSnapshot, state: unknown): void {
    const restore: (state: unknown) => unknown = this.#options.machine.restore;
    try {
      requireSynchronous('restore', restore(state));
    } catch (error) {
      this.#owner.gate.stop();
      throw error;
    }
    this.#owner.agreement.reset(meta.index, outcomes ?? { since: meta.index, throws: [] });
  }

  #capture(): StoredSnapshot {
    const { clusterId, name, machine, snapshotEveryEntries } = this.#options;
    const { intervals, min, max } = THROWS_KEPT;
    const kept = Math.min(max, Math.max(min, intervals * snapshotEveryEntries));
    return {
      clusterId,
      name,
      meta: this.#applied,
      isInstalled: false,
      table: storeTable(this.#table),
      outcomes: lastOutcomes(this.#owner.agreement.outcomes, kept),
      state: encodeState(machine.snapshot()),
    };
  }
}

function applyFailed(cause: unknown): RaftError {
  const message = `The command was committed, but apply threw ${describeThrown(cause)}`;
  return raftError('RAFT_APPLY_FAILED', message, { cause });
}

/** Throws if a function of the program has returned a promise. */
export function requireSynchronous(name: string, result: unknown): void {
  if (!types.isPromise(result)) return;
  throw new TypeError(`${name}() must be synchronous, but returned a Promise`);
}
