/**
 * The driver's `StateMachine` for a program's `apply`, `snapshot` and `restore` (Raft §5.1).
 *
 * The state lives in memory. It is durable as of the snapshot file, which is rewritten in the
 * background when enough has been applied; the WAL is released only up to that file (R40).
 */
import { types } from 'node:util';
import { assert } from '../../base/assert';
import { Serial } from '../../base/async/serial';
import { concatBytes } from '../../base/encoding/bytes';
import { randomHexId } from '../../base/encoding/hex-id';
import {
  decodeConfChange,
  type ConfState,
  type Entry,
  type Index,
  type SnapshotMeta,
} from '../core';
import { raftError } from '../errors';
import type { StateMachine } from '../node';
import type { PeerAddress, ProposalTracker } from '../service';
import type { SnapshotSink, StateSnapshot } from '../transport';
import type { WalIdentity } from '../wal';
import { decodeEntry, type ProposalEntry } from './entry-codec';
import {
  afterConfChange,
  afterLogId,
  loadTable,
  storeTable,
  type LogIdEntry,
  type MemberTable,
  type StoredTable,
} from './member-table';
import type { EmbeddedOptions } from './options';
import { encodeSnapshotFile, SNAPSHOT_FILE, type StoredSnapshot } from './snapshot-file';
import { decodeValue, encodeValue } from './value-codec';

/**
 * The WAL is held in memory too, so large commands make a snapshot due early. Never before they
 * outweigh the state, or a growing state would cost quadratic time.
 */
const SNAPSHOT_EVERY_BYTES = 16 * 1024 * 1024;

/** The rest of the member. It is used only once entries arrive. */
export interface MachineOwner {
  readonly identity: WalIdentity;
  readonly proposals: () => ProposalTracker<unknown>;
  /** The applied index has risen, and the member table may have changed. */
  readonly onApplied: (index: number) => void;
  readonly onFailure: (error: unknown) => void;
}

/** Applies entries to the program's state and to the member table. */
export class ProgramMachine implements StateMachine {
  readonly #options: EmbeddedOptions;
  readonly #owner: MachineOwner;
  readonly #writes = new Serial();
  #applied: SnapshotMeta;
  #table: MemberTable;
  #durable: { readonly index: Index; readonly bytes: number };
  #bytesSinceSnapshot = 0;
  #isSaving = false;
  #received: StoredSnapshot | undefined;

  /** Restores the program's state from `snapshot`. */
  constructor(options: EmbeddedOptions, snapshot: StoredSnapshot, owner: MachineOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#applied = snapshot.meta;
    this.#table = loadTable(snapshot.table);
    this.#durable = { index: snapshot.meta.index, bytes: snapshot.state.length };
    this.#restore(snapshot);
  }

  get table(): MemberTable {
    return this.#table;
  }

  applied(): SnapshotMeta {
    return this.#applied;
  }

  durableAppliedIndex(): Index {
    return this.#durable.index;
  }

  apply(entries: readonly Entry[], confState: ConfState): Promise<void> {
    for (const entry of entries) {
      if (entry.kind === 'confChange') this.#applyConfChange(entry, confState);
      else if (entry.data.length > 0) this.#applyProposal(decodeEntry(entry.data), entry.term);
      this.#applied = { index: entry.index, term: entry.term, confState };
      this.#bytesSinceSnapshot += entry.data.length;
    }
    this.#owner.proposals().termApplied(this.#applied.term);
    this.#owner.onApplied(this.#applied.index);
    if (this.#isSnapshotDue()) this.#saveInBackground();
    return Promise.resolve();
  }

  snapshot(): Promise<StateSnapshot> {
    const { meta, table, state } = this.#capture();
    let offset = 0;
    return Promise.resolve({
      id: randomHexId(this.#options.random),
      meta,
      header: encodeValue(table, 'table'),
      next: (bytesMax) => {
        const chunk = state.subarray(offset, offset + bytesMax);
        offset += chunk.length;
        return Promise.resolve(chunk.length > 0 ? chunk : undefined);
      },
      close: () => undefined,
    });
  }

  receive(_id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    const { clusterId, name } = this.#options;
    const table = decodeValue(header) as StoredTable;
    const chunks: Uint8Array[] = [];
    return Promise.resolve({
      write: (chunk) => {
        chunks.push(chunk);
        return Promise.resolve();
      },
      finish: () => {
        const state = concatBytes(...chunks.splice(0));
        this.#received = { clusterId, name, meta, isInstalled: true, table, state };
        return Promise.resolve();
      },
      abort: () => {
        if (this.#received?.meta === meta) this.#received = undefined;
        return Promise.resolve();
      },
    });
  }

  async install(meta: SnapshotMeta): Promise<void> {
    const snapshot = this.#received;
    assert(snapshot?.meta.index === meta.index, 'what is installed was received');
    this.#received = undefined;
    await this.#save(snapshot);
    this.#restore(snapshot);
    this.#applied = meta;
    this.#table = loadTable(snapshot.table);
    this.#owner.proposals().installed(meta.term);
    this.#owner.onApplied(meta.index);
  }

  installed(): Promise<void> {
    return Promise.resolve();
  }

  /** Waits for a snapshot that is being written. Its failure has been reported already. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#writes.idle()]);
  }

  #applyConfChange({ data }: Entry, confState: ConfState): void {
    const { context } = decodeConfChange(data);
    const added = context.length === 0 ? [] : (decodeValue(context) as PeerAddress[]);
    this.#table = afterConfChange(this.#table, confState, added);
  }

  #applyProposal(proposal: ProposalEntry, term: number): void {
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
      this.#applyCommand(decodeValue(proposal.value), counter, waiting);
    }
  }

  /** A command that throws does so on every member, so stopping would end the whole cluster. */
  #applyCommand(command: unknown, counter: number, waiting?: ProposalTracker<unknown>): void {
    const { machine, logger } = this.#options;
    let result: unknown;
    try {
      result = machine.apply(command);
    } catch (cause) {
      const message = `The command was committed, but apply threw ${String(cause)}`;
      logger.warn('apply threw', { error: String(cause) });
      waiting?.reject(counter, raftError('RAFT_APPLY_FAILED', message, { cause }));
      return;
    }
    requireSynchronous('apply', result);
    waiting?.resolve(counter, result);
  }

  #restore({ state }: StoredSnapshot): void {
    const restore: (state: unknown) => unknown = this.#options.machine.restore;
    requireSynchronous('restore', restore(decodeValue(state)));
  }

  #capture(): StoredSnapshot {
    const { clusterId, name, machine } = this.#options;
    const state = encodeValue(machine.snapshot(), 'snapshot()');
    const table = storeTable(this.#table);
    return { clusterId, name, meta: this.#applied, isInstalled: false, table, state };
  }

  #isSnapshotDue(): boolean {
    if (this.#isSaving) return false;
    return (
      this.#applied.index - this.#durable.index >= this.#options.snapshotEveryEntries ||
      this.#bytesSinceSnapshot >= Math.max(SNAPSHOT_EVERY_BYTES, this.#durable.bytes)
    );
  }

  #saveInBackground(): void {
    this.#isSaving = true;
    this.#save(this.#capture()).then(() => (this.#isSaving = false), this.#owner.onFailure);
  }

  /** In order, so that an installed snapshot is never overwritten by an older local one. */
  #save(snapshot: StoredSnapshot): Promise<void> {
    this.#bytesSinceSnapshot = 0;
    return this.#writes.run(async () => {
      await this.#options.disk.replaceFile(SNAPSHOT_FILE, encodeSnapshotFile(snapshot));
      this.#durable = { index: snapshot.meta.index, bytes: snapshot.state.length };
    });
  }
}

function requireSynchronous(name: string, result: unknown): void {
  if (!types.isPromise(result)) return;
  throw new TypeError(`${name}() must be synchronous, but returned a Promise`);
}
