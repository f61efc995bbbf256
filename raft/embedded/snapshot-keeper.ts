/**
 * A member's snapshot file: when it is rewritten, and how it travels to other members (Raft §5.1).
 *
 * A transfer sends the file as it is, and the log supplies the rest (R47). Serializing the state
 * for it would block the leader, and the election that follows would start the transfer again.
 * A snapshot that fails leaves the file as it was, and so keeps the log (R48).
 */
import { assert } from '../../base/assert';
import { isNoSpace } from '../../base/no-space';
import { Serial } from '../../base/async/serial';
import { concatBytes } from '../../base/encoding/bytes';
import { randomHexId } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import { delay } from '../../base/ports/clock';
import { describeThrown, describeWithCauses } from '../../base/thrown';
import type { Entry, Index, SnapshotMeta, Term } from '../core';
import { raftError } from '../errors';
import type { SnapshotSink, StateSnapshot } from '../transport';
import type { StoredTable } from './member-table';
import type { EmbeddedOptions } from './options';
import type { Outcomes } from './outcomes';
import {
  encodeSnapshotFile,
  readSnapshotFile,
  SNAPSHOT_FILE,
  type StoredSnapshot,
} from './snapshot-file';
import { formatOf, type StateFormat } from './state-codec';
import { decodeValue, encodeJson } from './value-codec';

/**
 * The WAL is held in memory too, so large commands make a snapshot due early. Never before they
 * outweigh the state, or a growing state would cost quadratic time.
 */
const SNAPSHOT_EVERY_BYTES = 16 * 1024 * 1024;

const NO_SPACE_RETRY_MS = 1_000;

/** The header of a transfer. */
type TransferHeader = StoredTable & { readonly outcomes?: Outcomes | undefined };

/** The snapshot on disk. */
export interface DurableSnapshot {
  readonly meta: SnapshotMeta;
  readonly bytes: number;
  readonly format: StateFormat;
}

/** The state machine, as a {@link SnapshotKeeper} uses it. */
export interface SnapshotOwner {
  /** Serializes the current state; throws if it cannot. */
  readonly capture: () => StoredSnapshot;
  /** Calls `query` once a majority has the current state (R96). Rejects if the member stops. */
  readonly whenAgreed: <Value>(query: () => Value, deadlineMs?: number) => Promise<Awaited<Value>>;
  /** The lowest index at which a voter is known to have another outcome, or Infinity. */
  readonly disputedIndex: () => number;
  readonly onSaved: (snapshot: StoredSnapshot) => void;
}

/** Writes, sends and receives snapshots. */
export class SnapshotKeeper {
  readonly #options: EmbeddedOptions;
  readonly #owner: SnapshotOwner;
  readonly #file = new Serial();
  readonly #stopping = new AbortController();
  #durable: DurableSnapshot;
  /** The index of the last snapshot from a leader, whose mark the WAL may still lack (R44). */
  #installedIndex: Index | undefined;
  #failure: string | undefined;
  #sinceAttempt = { entries: 0, bytes: 0 };
  #isSaving = false;
  /** The term of entry 1, the first leader's empty entry. */
  #firstTerm: Term | undefined;
  #received: StoredSnapshot | undefined;

  constructor(options: EmbeddedOptions, snapshot: StoredSnapshot, owner: SnapshotOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#durable = describe(snapshot);
  }

  get durable(): DurableSnapshot {
    return this.#durable;
  }

  /** Why the last attempt failed; undefined if it succeeded. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Counts applied entries, and starts a snapshot in the background if one is due. */
  applied(entries: readonly Entry[]): void {
    for (const { index, term, data } of entries) {
      if (index === 1 && data.length === 0) this.#firstTerm = term;
      this.#sinceAttempt.entries += 1;
      this.#sinceAttempt.bytes += data.length;
    }
    const isDue =
      this.#sinceAttempt.entries >= this.#options.snapshotEveryEntries ||
      this.#sinceAttempt.bytes >= Math.max(SNAPSHOT_EVERY_BYTES, this.#durable.bytes);
    if (isDue) this.#saveInBackground();
  }

  /**
   * Saves the current state, which a majority must have. Resolves with the index of the file, or
   * logs and rejects with `RAFT_SNAPSHOT_FAILED`.
   */
  async save(): Promise<number> {
    this.#sinceAttempt = { entries: 0, bytes: 0 };
    try {
      const snapshot = this.#owner.capture();
      await this.#write(snapshot);
      this.#owner.onSaved(snapshot);
      return this.#durable.meta.index;
    } catch (cause) {
      this.#failure = describeThrown(cause);
      const fields = { error: this.#failure, snapshotIndex: this.#durable.meta.index };
      this.#options.logger.error('failed to take a snapshot: the log is kept, and grows', fields);
      throw raftError('RAFT_SNAPSHOT_FAILED', `Snapshot failed: ${this.#failure}`, { cause });
    }
  }

  /** The file, for a transfer. */
  async open(): Promise<StateSnapshot> {
    await this.#hearFromPeers();
    const { disk, random } = this.#options;
    const { file, meta, bytes } = await this.#inTurn(async () => ({
      ...this.#durable,
      file: await disk.open(SNAPSHOT_FILE, { create: false }).catch(this.#rewrite),
    }));
    // An open file keeps its content when a newer snapshot replaces it.
    let reading: Promise<unknown> = Promise.resolve();
    const close = (): void => {
      reading = Promise.allSettled([reading]).then(() => Promise.allSettled([file.close()]));
    };
    try {
      const { fields, next } = await readSnapshotFile(file).catch(this.#rewrite);
      // The receiver acts on the position before the checksum is known.
      if (JSON.stringify(fields.meta) !== JSON.stringify(meta)) this.#rewrite('another position');
      if (this.#owner.disputedIndex() <= meta.index) throw new Error('its state is disputed');
      const header: TransferHeader = { ...fields.table, outcomes: fields.outcomes };
      return {
        id: randomHexId(random),
        meta: meta.index > 0 ? meta : this.#afterFirstEntry(meta),
        header: encodeJson(header),
        estimateBytes: () => bytes,
        next: (bytesMax) => (reading = next(bytesMax).catch(this.#rewrite)),
        close,
      };
    } catch (error) {
      close();
      throw error;
    }
  }

  /** Collects a transfer in memory. */
  receive(meta: SnapshotMeta, header: Uint8Array): SnapshotSink {
    const { clusterId, name } = this.#options;
    const { outcomes, ...table } = decodeValue(header) as TransferHeader;
    const chunks: Uint8Array[] = [];
    return {
      write: (chunk) => {
        chunks.push(chunk);
        return Promise.resolve();
      },
      finish: () => {
        const state = concatBytes(...chunks.splice(0));
        this.#received = { clusterId, name, meta, isInstalled: true, table, outcomes, state };
        return Promise.resolve();
      },
      abort: () => {
        if (this.#received?.meta === meta) this.#received = undefined;
        return Promise.resolve();
      },
    };
  }

  /** Hands over the finished transfer. */
  takeReceived(meta: SnapshotMeta): StoredSnapshot {
    const snapshot = this.#received;
    assert(snapshot?.meta.index === meta.index, 'what is installed was received');
    this.#received = undefined;
    return snapshot;
  }

  /** Makes a received snapshot the file. Raft has accepted it, so this waits for disk space. */
  async install(snapshot: StoredSnapshot): Promise<void> {
    const { clock, logger } = this.#options;
    const { signal } = this.#stopping;
    this.#sinceAttempt = { entries: 0, bytes: 0 };
    this.#installedIndex = snapshot.meta.index;
    for (let isFirst = true; ; isFirst = false) {
      try {
        await this.#write(snapshot);
        return;
      } catch (cause) {
        if (!isNoSpace(cause) || signal.aborted) throw cause;
        this.#failure = describeWithCauses(cause);
        if (isFirst)
          logger.error('waiting for disk space to install a snapshot', { error: this.#failure });
        await delay(clock, NO_SPACE_RETRY_MS, signal);
      }
    }
  }

  /** Ends the wait for disk space. */
  stop(): void {
    this.#stopping.abort();
  }

  /** Waits for a snapshot that is being written. */
  close(): Promise<void> {
    return this.#file.idle();
  }

  /**
   * Waits for agreement again: since the file was written, the others may have replayed their logs
   * since. The wait is limited: the receiver may be needed for a majority, and cannot agree without
   * the file.
   */
  async #hearFromPeers(): Promise<void> {
    const { clock, settings } = this.#options;
    const giveUpMs = clock.monotonicMs() + settings.electionTimeoutTicks * settings.tickMs;
    try {
      await this.#owner.whenAgreed(() => undefined, giveUpMs);
    } catch (error) {
      if (!hasCode(error, 'RAFT_READ_TIMEOUT')) throw error;
    }
  }

  #saveInBackground(): void {
    if (this.#isSaving) return;
    this.#isSaving = true;
    // It fails if the member stops, or else `save` has reported it.
    const saved = this.#owner.whenAgreed(() => this.save());
    void Promise.allSettled([saved]).then(() => (this.#isSaving = false));
  }

  /** Labels the initial state as index 1, whose entry is empty: Raft cannot send index 0. */
  #afterFirstEntry({ confState }: SnapshotMeta): SnapshotMeta {
    assert(this.#firstTerm !== undefined, 'a log begins with the empty entry of a leader');
    return { index: 1 as Index, term: this.#firstTerm, confState };
  }

  readonly #rewrite = (cause: unknown): never => {
    this.#saveInBackground();
    throw new Error(
      `the snapshot file is unreadable, and will be written again: ${describeThrown(cause)}`,
    );
  };

  #write(snapshot: StoredSnapshot): Promise<void> {
    return this.#inTurn(async () => {
      // A local snapshot may have been captured while a newer one was being installed.
      if (snapshot.meta.index < this.#durable.meta.index) return;
      const isInstalled = snapshot.meta.index === this.#installedIndex;
      const bytes = encodeSnapshotFile({ ...snapshot, isInstalled });
      await this.#options.disk.replaceFile(SNAPSHOT_FILE, bytes);
      this.#durable = describe(snapshot);
      this.#failure = undefined;
    });
  }

  /** One access at a time. A failed one does not fail later ones. */
  async #inTurn<Value>(job: () => Promise<Value>): Promise<Value> {
    const [result] = await this.#file.run(() => Promise.allSettled([job()]));
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }
}

function describe({ meta, state }: StoredSnapshot): DurableSnapshot {
  return { meta, bytes: state.length, format: formatOf(state) };
}
