/** The saved states of an in-memory server, and resets to them. */
import { controlNotFound } from '../../../apiserver/control';
import { badRequest } from '../../../apiserver/machinery/status';
import { randomHexId } from '../../../base/encoding/hex-id';
import type { Random } from '../../../base/ports/random';
import type { ClockPosition } from '../clock/cluster-clock';
import type { Operations } from '../operations';
import type { State } from '../../../runtime/library/api/state-changes';
import { restore, type RestoreDependencies } from './restore';
import type { WriteFence } from './write-fence';

/** Describes a snapshot. */
export interface SnapshotInfo {
  readonly id: string;
  /** The store's revision when it was taken. */
  readonly resourceVersion: string;
}

interface SnapshotDependencies extends RestoreDependencies {
  readonly fence: WriteFence;
  readonly random: Random;
  readonly operations: Operations;
  readonly hasWorkloads: boolean;
  /** Waits for the local processes that have been started again. */
  readonly awaitProcesses: () => Promise<void>;
}

interface Saved {
  readonly state: State;
  readonly time: ClockPosition;
}

const SNAPSHOTS_MAX = 10_000;

/** Controllers that are busy for longer before a reset are stopped instead. */
const BUSY_MS_MAX = 50;

/** Takes snapshots and restores them. */
export class Snapshots {
  readonly #server: SnapshotDependencies;
  readonly #saved: Map<string, Saved & { readonly info: SnapshotInfo }>;
  #initial: Saved | undefined;

  /** A fork starts with the snapshots of its `parent`. */
  constructor(server: SnapshotDependencies, parent?: Snapshots) {
    this.#server = server;
    this.#saved = new Map(parent === undefined ? [] : parent.#saved);
  }

  /** Runs `seed`, and saves the result as the state that a reset without an id returns to. */
  saveInitial(seed: () => Promise<void>): Promise<void> {
    return this.#server.operations.runSettled(async () => {
      await seed();
      this.#initial = await this.#read();
    });
  }

  take(): Promise<SnapshotInfo> {
    return this.#server.operations.runSettled(async () => {
      if (this.#saved.size >= SNAPSHOTS_MAX) {
        throw badRequest(`the limit of ${SNAPSHOTS_MAX} snapshots is reached: delete some`);
      }
      const { revision, ...saved } = await this.#read();
      const info = { id: randomHexId(this.#server.random), resourceVersion: String(revision) };
      this.#saved.set(info.id, { ...saved, info });
      return info;
    });
  }

  /** Oldest first. */
  list(): readonly SnapshotInfo[] {
    return [...this.#saved.values()].map(({ info }) => info);
  }

  delete(id: string): void {
    if (!this.#saved.delete(id)) throw unknownSnapshot(id);
  }

  /** Resolves once every part of the server has the restored state and time. Also clears faults. */
  async reset(id?: string): Promise<{ readonly resourceVersion: string }> {
    const { store, fence, webhooks, resetControl, operations, clusterClock, hasWorkloads } =
      this.#server;
    const result = await operations.runUrgently(async () => {
      const target = id === undefined ? this.#initial : this.#saved.get(id);
      if (target === undefined) {
        throw id === undefined ? badRequest('the server is still starting') : unknownSnapshot(id);
      }
      resetControl();
      // Requests that a fault had delayed end now, and whatever they write is undone too.
      const isIdle = await operations.settle(BUSY_MS_MAX);
      fence.advance();
      await store.trimHistory();
      const leadMs = this.#leadFor(target.time);
      // A workload controller that saw its Pod go before its own object would replace the Pod.
      const mustRestart = hasWorkloads || !isIdle || leadMs !== clusterClock.position.leadMs;
      await restore(this.#server, { state: target.state, leadMs, mustRestart });
      fence.cancelDoomed(webhooks);
      await operations.settle();
      return { resourceVersion: String(store.revision) };
    });
    // Outside the operation, so that a stop or a further reset need not wait.
    await this.#server.awaitProcesses();
    return result;
  }

  async #read(): Promise<Saved & { readonly revision: number }> {
    const { store, clusterClock } = this.#server;
    return { time: clusterClock.position, ...(await store.read()) };
  }

  /**
   * If workloads were waiting for a time, the clock returns to the very moment, or they would be
   * overdue and change the restored state. Otherwise it stays in step with real time, which clients
   * compare timestamps with.
   */
  #leadFor({ hasSchedule, wallMs, leadMs }: ClockPosition): number {
    const { hasWorkloads, clock } = this.#server;
    return hasWorkloads && hasSchedule ? wallMs - clock.wallMs() : leadMs;
  }
}

function unknownSnapshot(id: string): Error {
  return controlNotFound(`snapshot "${id}" not found: it was deleted, or is of another server`);
}
