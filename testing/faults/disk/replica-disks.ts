/** Puts each replica of a cluster on a `VolatileDisk`. */
import { join } from 'node:path';
import type { Random } from '../../../base/ports/random';
import { Layers, type Lift } from '../layers';
import type { SyncTrouble } from './control-file';
import type { Severity } from './file-model';
import { compileLibraryBeside } from './preload-library';
import { VolatileDisk } from './volatile-disk';

const FOLLOW_MS = 1_000;

/** The disks of one cluster, by replica name. */
export class ReplicaDisks {
  /** Why disks cannot be simulated here; undefined if they can. */
  readonly obstacle: string | undefined;
  /** Changes that a disk has missed, which would make its power cuts unsound. */
  readonly problems: string[] = [];
  readonly #directory: string;
  readonly #library: string;
  readonly #disks = new Map<string, VolatileDisk>();
  readonly #detached = new Set<string>();
  readonly #timer: NodeJS.Timeout;
  readonly #troubles = new Layers<Partial<SyncTrouble>>((replica) => {
    const troubles = this.#troubles.of(replica);
    this.#disks.get(replica)?.control.trouble({
      delayMs: troubles.reduce((sum, { delayMs = 0 }) => sum + delayMs, 0),
      isFailing: troubles.some(({ isFailing }) => isFailing === true),
    });
  });
  readonly #limits = new Layers<number>((replica) => {
    const limits = this.#limits.of(replica);
    const freeBytes = limits.length === 0 ? undefined : Math.min(...limits);
    this.#disks.get(replica)?.control.limitSpace(freeBytes);
  });

  /** Compiles the library into `directory`, which also holds the journals. */
  static async create(directory: string): Promise<ReplicaDisks> {
    const library = join(directory, 'disk.so');
    return new ReplicaDisks(directory, library, await compileLibraryBeside(library));
  }

  private constructor(directory: string, library: string, obstacle: string | undefined) {
    this.#directory = directory;
    this.#library = library;
    this.obstacle = obstacle;
    this.#timer = setInterval(() => {
      for (const replica of this.#disks.keys()) this.#attempt(replica, (disk) => disk.follow());
    }, FOLLOW_MS);
  }

  /** Call it before each start of a replica. Returns the environment for its process. */
  prepare(replica: string, root: string): Readonly<Record<string, string>> {
    if (this.obstacle !== undefined || this.#detached.has(replica)) return {};
    this.#attempt(replica, (disk) => disk.settle());
    const records = join(this.#directory, `${replica}.journal`);
    const disk = this.#disks.getOrInsertComputed(
      replica,
      () => new VolatileDisk({ root, records, library: this.#library, troubled: 'state' }),
    );
    return disk.environment;
  }

  /** A further disk at `root`, which only the caller controls. */
  another(root: string): VolatileDisk {
    return new VolatileDisk({ root, records: `${root}.journal`, library: this.#library });
  }

  /** Delays or fails the LevelDB syncs of these replicas. Delays add up. */
  trouble(replicas: readonly string[], trouble: Partial<SyncTrouble>): Lift {
    return this.#troubles.add(replicas, trouble);
  }

  /** Leaves so much free space on the disks of these replicas. The lowest limit counts. */
  limitSpace(replicas: readonly string[], freeBytes: number): Lift {
    return this.#limits.add(replicas, freeBytes);
  }

  /** Cuts the power of a dead replica. Returns a line for each loss. */
  cut(replica: string, random: Random, severity?: Severity): readonly string[] {
    return this.#disks.get(replica)?.cut(random, severity) ?? [];
  }

  /** Stops following a dead replica's files, so that the harness may change them. */
  detach(replica: string): void {
    this.#disks.delete(replica);
    this.#detached.add(replica);
  }

  /** Follows them again from its next start, at which they count as synced. */
  attach(replica: string): void {
    this.#detached.delete(replica);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** For timers and restarts, which have no caller to throw to. */
  #attempt(replica: string, step: (disk: VolatileDisk) => void): void {
    const disk = this.#disks.get(replica);
    try {
      if (disk !== undefined) step(disk);
    } catch (error) {
      this.problems.push((error as Error).message);
      this.#disks.delete(replica);
    }
  }
}
