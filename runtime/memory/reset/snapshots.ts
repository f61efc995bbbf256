/** The saved states of an in-memory server, and resets to them. */
import { controlNotFound } from '../../../apiserver/control';
import { badRequest } from '../../../apiserver/machinery/status';
import { randomHexId } from '../../../base/encoding/hex-id';
import type { Random } from '../../../base/ports/random';
import { settle } from '../settle';
import type { State } from './changes';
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
}

const SNAPSHOTS_MAX = 10_000;

/** Takes snapshots and restores them, one operation at a time. */
export class Snapshots {
  readonly #server: SnapshotDependencies;
  readonly #saved: Map<string, { readonly info: SnapshotInfo; readonly state: State }>;
  #initial: State | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /** A fork starts with the snapshots of its `parent`. */
  constructor(server: SnapshotDependencies, parent?: Snapshots) {
    this.#server = server;
    this.#saved = new Map(parent === undefined ? [] : parent.#saved);
  }

  /** Runs `seed`, and saves the result as the state that a reset without an id returns to. */
  saveInitial(seed: () => Promise<void>): Promise<void> {
    return this.whenSettled(async () => {
      await seed();
      this.#initial = (await this.#server.store.read()).state;
    });
  }

  take(): Promise<SnapshotInfo> {
    return this.whenSettled(async () => {
      if (this.#saved.size >= SNAPSHOTS_MAX) {
        throw badRequest(`the limit of ${SNAPSHOTS_MAX} snapshots is reached: delete some`);
      }
      const { revision, state } = await this.#server.store.read();
      const info = { id: randomHexId(this.#server.random), resourceVersion: String(revision) };
      this.#saved.set(info.id, { info, state });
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

  /** Resolves once every part of the server has the restored state. Also clears faults. */
  reset(id?: string): Promise<{ readonly resourceVersion: string }> {
    const { store, fence, clock, webhooks, resetControl } = this.#server;
    return this.whenSettled(async () => {
      const target = id === undefined ? this.#initial : this.#saved.get(id)?.state;
      if (target === undefined) {
        throw id === undefined ? badRequest('the server is still starting') : unknownSnapshot(id);
      }
      resetControl();
      // Requests that a fault had delayed end now, and whatever they write is undone too.
      await settle(clock);
      fence.advance();
      await store.trimHistory();
      await restore(this.#server, target);
      fence.cancelDoomed(webhooks);
      await settle(clock);
      return { resourceVersion: String(store.revision) };
    });
  }

  /** Runs `job` after earlier jobs, once the controllers have reacted to all writes so far. */
  whenSettled<Result>(job: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(() => settle(this.#server.clock)).then(job);
    this.#queue = Promise.allSettled([result]);
    return result;
  }
}

function unknownSnapshot(id: string): Error {
  return controlNotFound(`snapshot "${id}" not found: it was deleted, or is of another server`);
}
