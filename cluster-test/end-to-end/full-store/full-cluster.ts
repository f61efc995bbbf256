/**
 * Three replicas of `keelson up`, for tests that fill their default quota of 2 GiB with
 * incompressible values. It checks their memory, and prints the time and the peak of each step.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Test } from 'tap';
import { hasCode } from '../../../base/error';
import { connectStore, NO_ID, type StoreClient } from '../../../runtime/store-entry';
import { eventually, ProcessCluster } from '../../launch/process-cluster';
import { ResidentMemory } from '../commands/resident-memory';

/** The limit of each replica's anonymous memory. */
export const CAP_MIB = 768;
/** The size of the values that {@link FullCluster.fill} writes. */
export const VALUE_BYTES = 100_000;
/** The deadline of one step. */
export const STEP_MS = 15 * 60_000;
/** Why these tests cannot run here, or false. */
export const skip: string | false = process.platform !== 'linux' && 'needs /proc';

const NOISE = randomBytes(2 * 1024 * 1024);
/** Nearly all of the quota has been reclaimed below this size. */
const EMPTY_BYTES_MAX = 400 * 1024 * 1024;
/** How much of each replica's log a failure shows. */
const LOG_LINES = 20;

/** Bytes that LevelDB cannot compress. */
export function noise(bytes: number): Buffer {
  const start = randomInt(NOISE.length - bytes);
  return NOISE.subarray(start, start + bytes);
}

/** A running cluster with a client. It ends with its test. */
export class FullCluster {
  readonly processes: ProcessCluster;
  readonly store: StoreClient;
  readonly #t: Test;
  readonly #memory: ResidentMemory;

  static async start(
    t: Test,
    args: readonly string[] = [],
    dataDir?: string,
  ): Promise<FullCluster> {
    return new FullCluster(
      t,
      await ProcessCluster.start(args, { node: [process.execPath], dataDir }),
    );
  }

  private constructor(t: Test, processes: ProcessCluster) {
    this.#t = t;
    this.processes = processes;
    this.store = connectStore({ dataDir: processes.dataDir });
    this.#memory = new ResidentMemory(() =>
      processes.hasUpFile() ? processes.replicas().map(({ pid }) => pid) : [],
    );
    t.teardown(async () => {
      this.#memory.stop();
      this.store.close();
      await processes.destroy();
    });
  }

  /** Runs a step, and checks the replicas' memory during it. */
  async capped<T>(name: string, step: () => Promise<T>): Promise<T> {
    const startMs = performance.now();
    const result = await step();
    const { anonymous, resident } = this.#memory.take();
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const figures = `${name}: ${seconds} s, ${anonymous} MiB (${resident} resident)`;
    this.#t.ok(anonymous < CAP_MIB, figures);
    return result;
  }

  /** Runs steps while a client reads, and checks that they fail no read and cause no election. */
  async undisturbed(steps: () => Promise<void>): Promise<void> {
    const before = await this.#terms();
    const reads = { count: 0, slowestMs: 0, failures: [] as string[], isOver: false };
    const reader = connectStore({ dataDir: this.processes.dataDir });
    const read = async (): Promise<void> => {
      for (; !reads.isOver; reads.count++) {
        const startMs = performance.now();
        const result =
          reads.count % 2 === 0
            ? reader.get('/big/00007')
            : reader.list({ prefix: '' }, { limit: 1 });
        await result.catch((error: unknown) => reads.failures.push(String(error)));
        reads.slowestMs = Math.max(reads.slowestMs, Math.round(performance.now() - startMs));
        await pause(20);
      }
    };
    await Promise.all([read(), steps().finally(() => (reads.isOver = true))]);
    reader.close();
    const figures = `${reads.count} reads, the slowest ${reads.slowestMs} ms`;
    this.#t.strictSame(reads.failures, [], figures);
    this.#t.strictSame(await this.#terms(), before, 'no election', { logs: this.#logTails() });
  }

  /** Writes ascending keys under `/big/`, until there are `keysMax` or the store is full. */
  async fill(keysMax = Infinity, leaseId: string = NO_ID): Promise<number> {
    for (let keys = 0; keys < keysMax; keys += 10) {
      const success = Array.from({ length: 10 }, (_, i) => {
        const key = `/big/${String(keys + i).padStart(5, '0')}`;
        return { kind: 'put', key, value: noise(VALUE_BYTES), leaseId } as const;
      });
      if (!(await isAccepted(this.store.txn({ success })))) return keys;
    }
    return keysMax;
  }

  /** Polls at a rate that leaves the processors to the replicas. */
  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    await eventually(what, async () => (await condition()) || pause(500, undefined), STEP_MS);
  }

  writable(): Promise<void> {
    return this.until('a put succeeds', () => isAccepted(this.store.put('/ok', '1')));
  }

  reclaimed(): Promise<void> {
    return this.until('the space is back', () => {
      const sizes = this.processes.replicas().map(({ name }) => this.#stateBytes(name));
      return Promise.resolve(sizes.every((bytes) => bytes < EMPTY_BYTES_MAX));
    });
  }

  /** The size of a replica's files, which its status does not show. */
  #stateBytes(name: string): number {
    const directory = join(this.processes.dataDir, name, 'state');
    return readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .map((path) => statSync(join(directory, path), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, bytes) => sum + bytes, 0);
  }

  /** A replica logs a stalled event loop, a slow disk and each change of the leader. */
  #logTails(): string[] {
    return this.processes.replicas().flatMap(({ name }) => {
      const log = readFileSync(join(this.processes.dataDir, 'logs', `${name}.log`), 'utf8');
      return log.trimEnd().split('\n').slice(-LOG_LINES);
    });
  }

  async #terms(): Promise<number[]> {
    return (await this.processes.wholeStatus()).map(({ term }) => term);
  }
}

/** False if the store is full. */
function isAccepted(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => true,
    (error: unknown) => {
      if (hasCode(error, 'STORE_NO_SPACE')) return false;
      throw error;
    },
  );
}
