/**
 * The store under test: the real code on LevelDB behind its native protocol, without a Raft log.
 * Responses are determined below the log, and the simulator checks the log. This takes a tenth of
 * etcd's time and still covers every codec and both read paths.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyAfter } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import { RealClock, WsNetwork } from '../../../base/node';
import type { Random } from '../../../base/ports/random';
import type {
  KeyRange,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  WatchOptions,
} from '../../../store';
import { isStoreError } from '../../../store';
import { openLevelEngine } from '../../../store/engine/level/level-engine';
import { openLocalStore } from '../../../store/replica';
import { createKvClient, KvServer, type KvClient } from '../../../store/wire';
import { startEtcdMember } from '../../../store/test-support/etcd-member';
import { CollectedEvents } from './collected-events';
import { GrpcSubject } from './grpc-subject';
import type { Answered, LeaseLeft, Subject, SubjectWatch } from './subject';

type RangeOperation = Extract<Operation, { readonly kind: 'range' }>;

/** Starts an empty store behind etcd's API. */
export async function startServedStore(random: Random): Promise<GrpcSubject> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-diff-'));
  const engine = await openLevelEngine({ directory });
  const served = await startEtcdMember({ engine, random });
  return new GrpcSubject(served.address, async () => {
    await served.close();
    await engine.close();
    rmSync(directory, { recursive: true, force: true });
  });
}

/** A running store and its client. */
export class KeelsonStore implements Subject {
  readonly #client: KvClient;
  readonly #close: () => Promise<void>;

  /** Starts an empty store. */
  static async start(random: Random): Promise<KeelsonStore> {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-diff-'));
    const engine = await openLevelEngine({ directory });
    const clock = new RealClock();
    const store = await openLocalStore({ engine, clock, random });
    const server = new KvServer({
      store: store.kv,
      clusterId: '00000000000000c1',
      memberId: '0000000000000001',
      health: { hasLeader: () => true, onChange: () => () => undefined },
      logger: nullLogger,
    });
    const network = new WsNetwork({ security: { kind: 'plaintext' } });
    const listener = await network.listen('127.0.0.1:0', (link) => server.accept(link));
    const endpoints = [listener.address];
    const client = createKvClient({ network, clock, random: random.fork('client'), endpoints });
    return new KeelsonStore(client, async () => {
      client.close();
      server.close();
      await listener.close();
      await store.close();
      await engine.close();
      rmSync(directory, { recursive: true, force: true });
    });
  }

  private constructor(client: KvClient, close: () => Promise<void>) {
    this.#client = client;
    this.#close = close;
  }

  /** Reads the current state of a key. */
  async read(key: Uint8Array): Promise<KeyValue | undefined> {
    return (await this.#client.get(key)).keyValue;
  }

  async operate(operation: Operation): Promise<Answered<OperationResult>> {
    if (operation.kind === 'range') return this.#range(operation);
    const isTxn = operation.kind === 'txn';
    const txn = isTxn ? operation.txn : { compare: [], success: [operation], failure: [] };
    const result = await this.#client.txn(txn);
    const { revision, results } = result;
    return { revision, result: isTxn ? { kind: 'txn', result } : (results[0] as OperationResult) };
  }

  async grantLease(ttlSeconds: number): ReturnType<Subject['grantLease']> {
    const { revision, ...result } = await this.#client.grantLease(ttlSeconds);
    return { revision, result };
  }

  async revokeLease(leaseId: string): Promise<Answered<undefined>> {
    const { revision } = await this.#client.revokeLease(leaseId);
    return { revision, result: undefined };
  }

  async keepAliveLease(leaseId: string): ReturnType<Subject['keepAliveLease']> {
    const { revision, ttlSeconds } = await this.#client.keepAliveLease(leaseId);
    return { revision, result: { ttlSeconds } };
  }

  async leaseTimeToLive(leaseId: string, withKeys: boolean): Promise<Answered<LeaseLeft>> {
    const { revision, ...result } = await this.#client.leaseTimeToLive(leaseId, { withKeys });
    return { revision, result };
  }

  async leaseList(): Promise<Answered<readonly string[]>> {
    const { revision, leaseIds } = await this.#client.leaseList();
    return { revision, result: leaseIds };
  }

  async compact(revision: Revision): Promise<Answered<undefined>> {
    const answer = await this.#client.compact(revision);
    return { revision: answer.revision, result: undefined };
  }

  watch(range: KeyRange, options: WatchOptions): Promise<SubjectWatch> {
    const events = new CollectedEvents();
    const watch = this.#client.watch(range, options);
    const collect = async (): Promise<void> => {
      try {
        for await (const batch of watch) {
          if (batch.kind === 'events') events.add(batch.events);
          else events.addProgress(batch.revision);
        }
      } catch (error) {
        if (!isStoreError(error) || error.code !== 'STORE_COMPACTED') throw error;
        events.add([{ compactRevision: Number(error.details['compactRevision']) }]);
      }
    };
    collect().catch((error: unknown) => events.fail(error as Error));
    const until: SubjectWatch['until'] = (revision) => events.until(revision);
    const progress = async (): Promise<Revision> => {
      await watch.requestProgress();
      return events.progress();
    };
    return Promise.resolve({ until, progress, close: () => watch.close() });
  }

  close(): Promise<void> {
    return this.#close();
  }

  /** Reads outside a transaction take their own path, with a separate call for each use. */
  async #range(operation: RangeOperation): Promise<Answered<OperationResult>> {
    const { revision: at, limit, keysOnly, countOnly, selection } = operation;
    const key = 'key' in operation.range ? operation.range.key : undefined;
    // Only a get rejects an empty key; as a range start it means the first key.
    const isPlain = !keysOnly && !countOnly && selection === undefined;
    if (key !== undefined && (key.length === 0 || isPlain)) {
      const { revision, keyValue } = await this.#client.get(key, { revision: at });
      const keyValues = keyValue === undefined ? [] : [keyValue];
      return {
        revision,
        result: { kind: 'range', keyValues, more: false, count: keyValues.length },
      };
    }
    const range = asRange(operation.range);
    if (countOnly) {
      const { revision, count } = await this.#client.count(range, { revision: at });
      return { revision, result: { kind: 'range', keyValues: [], more: false, count } };
    }
    const wanted = { limit, keysOnly, withCount: true, ...(selection && { selection }) };
    const options = { revision: at, ...wanted };
    const { revision, keyValues, more, count = 0 } = await this.#client.list(range, options);
    return { revision, result: { kind: 'range', keyValues, more, count } };
  }
}

function asRange(range: RangeOperation['range']): KeyRange {
  return 'key' in range ? { start: range.key, end: keyAfter(range.key) } : range;
}
