/** Tests every limit of `store/limits.ts` at its value and one above (S25). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { SeededRandom } from '../../base/ports/random';
import { Simulator } from '../../base/test-support/simulator';
import { MemoryEngine } from '../engine';
import { openLocalWatch } from '../feed';
import type { CountResult, Operation, Revision, Txn, TxnKv, WatchBatch } from '../kv';
import { storeError } from '../errors';
import { STORE_LIMITS } from '../limits';
import { checkTxn } from '../mvcc';
import type { WatchSink, WatchSource } from '../wire';
import { openLocalStore } from './local/local-store';
import { PendingProposals } from './proposals/pending-proposals';
import { ReplicatedStore, type ReplicatedStoreOptions } from './replicated-store';
import { requestLimitsOf } from './proposals/request-limits';
import { requireBoundedTxn } from './proposals/txn-size';

const ALL = { start: new Uint8Array(0), end: undefined };
const NONE = 0 as Revision;
const KEY = utf8('k');
const READ: Operation = {
  kind: 'range',
  range: { key: KEY },
  revision: NONE,
  limit: 0,
  keysOnly: false,
  countOnly: false,
};

const DELETE_ALL: Txn = {
  compare: [],
  failure: [],
  success: [{ kind: 'deleteRange', range: ALL, withPrevious: true }],
};
const MIB = 1024 * 1024;

interface Row {
  /** Uses `amount`, and resolves with the rejection message, or '' on success. */
  readonly use: (kv: TxnKv, amount: number) => Promise<string>;
  readonly refusal: RegExp;
}

const ROWS: Readonly<Record<keyof typeof STORE_LIMITS, Row>> = {
  operationsPerTxnMax: {
    use: (kv, count) => said(kv.txn(nested(count))),
    refusal: /more than 128 operations, nested ones included: got 129$/,
  },
  txnDepthMax: {
    use: (_kv, depth) => Promise.resolve(checkTxn(nested(depth))?.message ?? ''),
    refusal: /more than 128 levels of nesting: got 129$/,
  },
  operationsInAllMax: {
    use: (kv, count) => said(kv.txn(branching(count))),
    refusal: /more than 1024 operations in all its branches: got 1025$/,
  },
  rangeKeysPerTxnMax: {
    use: (_kv, count) => said(storeOf(count).txn(DELETE_ALL)),
    refusal: /ranges cover more than 500000 keys: got 500001\. Split it/,
  },
  readBytesPerTxnMax: {
    use: (_kv, bytes) => {
      const compare = [{ range: ALL, operator: 'less', target: 'version', number: 2 }] as const;
      return said(storeOf(300, bytes).txn({ ...putOf(KEY), compare }));
    },
    refusal: /it reads more than 268435456 bytes\. Split it/,
  },
  heldBytesPerTxnMax: {
    use: async (_kv, bytes) => {
      const puts = Array.from({ length: 100 }, (_, i) => putOf(KEY, Uint8Array.of(i)).success[0]!);
      const overwrite = await said(storeOf(100, bytes).txn({ ...DELETE_ALL, success: puts }));
      return overwrite + (await said(storeOf(100, bytes).txn(DELETE_ALL)));
    },
    refusal: /it overwrites more than 67108864 bytes\..*it returns more than 67108864 bytes\./,
  },
  requestBytesMax: {
    use: async (kv, bytes) => {
      const value = new Uint8Array(bytes - KEY.length);
      const { modRevision = NONE } = (await kv.get(KEY)).keyValue ?? {};
      const alone = await said(kv.optimisticPut(KEY, value, modRevision));
      const inTxn = await said(kv.txn(putOf(value)));
      return inTxn === alone ? alone : `${alone}; in a transaction ${inTxn}`;
    },
    refusal: /Request too large: more than 1572864 bytes \(got 1572865\)$/,
  },
  keyBytesMax: {
    use: (kv, bytes) => said(kv.optimisticPut(new Uint8Array(bytes).fill(1), KEY, NONE)),
    refusal: /Key too large: more than 65536 bytes \(got 65537\)$/,
  },
  listBytesMax: { use: listBehind, refusal: /^more than 3 pairs$/ },
  leaseTtlSecondsMax: {
    use: (kv, seconds) => said(kv.grantLease(seconds)),
    refusal: /from 1 to 9000000000 seconds, got 9000000001$/,
  },
  watchQueueBytesMax: {
    use: (_kv, bytes) => Promise.resolve(offer([batchOf(1000), batchOf(bytes - 1000)])),
    refusal: /^batch 2 of 2$/,
  },
  watchQueueBatchesMax: {
    use: (_kv, count) => Promise.resolve(offer(Array.from({ length: count }, () => batchOf(100)))),
    refusal: /^batch 129 of 129$/,
  },
  queuedWriteBytesMax: {
    use: (_kv, bytes) => writeBehind(bytes),
    refusal: /too many requests are waiting/,
  },
};

for (const [name, { use, refusal }] of Object.entries(ROWS)) {
  t.test(`${name} allows its value, and is enforced one above`, async (t) => {
    const { clock } = new Simulator(name).process('store');
    const random = new SeededRandom(name);
    const store = await openLocalStore({ engine: new MemoryEngine(), clock, random });
    const limit = STORE_LIMITS[name as keyof typeof STORE_LIMITS];
    t.equal(await use(store.kv, limit), '', `${limit}`);
    t.match(await use(store.kv, limit + 1), refusal, `${limit + 1}`);
    await store.close();
  });
}

t.test('keys are counted as members would read them: at each revision', async (t) => {
  const asked: Revision[] = [];
  const count = (_range: unknown, revision: Revision): Promise<CountResult> => {
    asked.push(revision);
    if (revision === 9) return Promise.reject(storeError('STORE_FUTURE_REVISION', 'future'));
    if (revision === 1) return Promise.reject(storeError('STORE_COMPACTED', 'compacted'));
    return Promise.resolve({ revision, count: 200_000 });
  };
  const walk = () => Promise.resolve(true);
  const state = {
    ranges: { count, walk },
    revision: () => 8,
    compactRevision: () => 2,
    index: { largestBytes: MIB },
  };
  const check = (txn: Txn) => requireBoundedTxn(txn, state as never);
  const at = (revision: number): Operation => ({
    kind: 'range',
    range: ALL,
    revision: revision as Revision,
    limit: 1,
    keysOnly: true,
    countOnly: false,
  });
  const txn = (...revisions: number[]): Txn => ({ ...DELETE_ALL, success: revisions.map(at) });
  await check(txn(0, 0, 1, 5, 5));
  t.same(asked.splice(0), [0, 1, 5], 'what is read together counts once');
  await t.rejects(check(txn(0, 5, 9, 7)), { code: 'STORE_TOO_LARGE' });
  t.same(asked, [0, 5, 9, 0], 'the future is read as the present');
});

t.test('a range counts as often as it is returned', async (t) => {
  const read = { ...READ, range: ALL };
  const success = [...putOf(KEY).success, read, read, read, read];
  const verdict = await said(storeOf(20, 20 * MIB).txn({ ...DELETE_ALL, success }));
  t.match(verdict, /it returns more than/);
});

t.test('a plain delete has no limit (S9)', async (t) => {
  const success = [{ kind: 'deleteRange', range: ALL, withPrevious: false }] as const;
  const txn = { ...DELETE_ALL, success };
  t.equal(await said(storeOf(1e9).txn(txn)), '');
});

/** '' for a success, else the failure's message. */
function said(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => '',
    (error: unknown) => (error as Error).message,
  );
}

function putOf(value: Uint8Array, key = KEY): Txn {
  const put = {
    kind: 'put',
    key,
    value,
    leaseId: '0'.repeat(16),
    withPrevious: false,
  } as const;
  return { compare: [], success: [put], failure: [] };
}

/** A chain of `count` nested transactions. */
function nested(count: number): Txn {
  let txn: Txn = { compare: [], success: [], failure: [] };
  for (let i = 0; i < count; i++) txn = { ...txn, success: [{ kind: 'txn', txn }] };
  return txn;
}

/** A transaction with `count` operations in total, but few on any one path. */
function branching(count: number): Txn {
  const success: Operation[] = [];
  for (let left = count; left > 0; left -= 64) {
    const reads = Array.from({ length: Math.min(left, 64) - 1 }, () => READ);
    success.push({ kind: 'txn', txn: { compare: [], success: reads, failure: [] } });
  }
  return { compare: [], success, failure: [] };
}

/** Lists three pairs of less than `bytes` together, with a fourth behind them. */
async function listBehind(kv: TxnKv, bytes: number): Promise<string> {
  const overhead = 3 * 65;
  const third = Math.floor((bytes - 1 - overhead) / 3);
  const sizes = [third, third, bytes - 1 - overhead - 2 * third, 0];
  for (const [i, size] of sizes.entries()) {
    const key = utf8(String(i));
    const { modRevision = NONE } = (await kv.get(key)).keyValue ?? {};
    await kv.optimisticPut(key, new Uint8Array(size), modRevision);
  }
  const { keyValues, more } = await kv.list(ALL);
  return more ? `more than ${keyValues.length} pairs` : '';
}

/** Offers batches to an unread watch, and names the first that it rejects. */
function offer(batches: readonly WatchBatch[]): string {
  let sink: WatchSink | undefined;
  const source = {
    openWatch: (_range: unknown, startRevision: Revision, given: WatchSink) => {
      sink = given;
      return { startRevision, close: () => undefined };
    },
  } as unknown as WatchSource;
  openLocalWatch({ source, currentRevision: () => Promise.resolve(NONE) }, ALL, {});
  const refused = batches.findIndex((batch) => sink?.offer(batch) !== true);
  return refused === -1 ? '' : `batch ${refused + 1} of ${batches.length}`;
}

/** One event that weighs so many bytes in a queue. */
function batchOf(bytes: number): WatchBatch {
  const numbers = { createRevision: NONE, modRevision: NONE, version: 1, leaseId: '0'.repeat(16) };
  const keyValue = { key: KEY, value: new Uint8Array(bytes - 64 - KEY.length), ...numbers };
  const event = { kind: 'put', keyValue, previous: undefined } as const;
  return { kind: 'events', revision: NONE, events: [event] };
}

/** A store that reports `count` keys, whose pairs have `bytes` together. */
function storeOf(count: number, bytes = 0): ReplicatedStore {
  const result = { kind: 'txn', result: { revision: NONE, succeeded: true, results: [] } };
  const zeros = new Uint8Array(MIB);
  const pair = (i: number) => {
    const size = Math.floor(bytes / count) + (i < bytes % count ? 1 : 0);
    return { key: Uint8Array.of(i), value: zeros.subarray(0, size - 65), version: 1 };
  };
  const pairs = Array.from({ length: bytes === 0 ? 0 : count }, (_, i) => pair(i));
  const options = {
    limits: requestLimitsOf(),
    state: {
      current: {
        members: () => ({ members: new Map() }),
        alarms: () => [],
        revision: () => 1,
        compactRevision: () => 0,
        index: {
          largestBytes: MIB,
          find: (key: Uint8Array) => ({ bytes: pairs[key[0]!]!.value.length + 65 }),
        },
        ranges: {
          count: () => Promise.resolve({ revision: NONE, count }),
          pause: () => Promise.resolve(),
          get: (key: Uint8Array) => Promise.resolve({ keyValue: pairs[key[0]!] }),
          walk: (_range: unknown, _at: unknown, take: (pair: unknown) => boolean) =>
            Promise.resolve(pairs.every(take)),
        },
      },
    },
    proposals: { write: () => Promise.resolve(result) },
    checked: (read: unknown) => read,
  };
  return new ReplicatedStore(options as unknown as ReplicatedStoreOptions);
}

/** Offers a write behind a full window and a queue of `bytes`, where each counts 2 KiB more. */
async function writeBehind(bytes: number): Promise<string> {
  const proposer = {
    offer: () => undefined,
    leadership: () => ({ term: 1, isLeader: true, leaderId: 'a' }),
    onLeadershipChange: () => () => undefined,
  };
  const { clock } = new Simulator('busy').process('store');
  const proposals = new PendingProposals({ proposer, clock, deadlineMs: 1_000 } as never);
  const write = (length: number) =>
    said(proposals.track(() => ({ length }) as Uint8Array, { demand: { flow: 1 } }));
  const last = [8 * MIB, bytes - 2_048, 1].map(write)[2]!;
  proposals.stop();
  return (await last).replace(/.*shutting down$/, '');
}
