/**
 * Each call of each form fails under each condition that the form can meet. The error must have the
 * text under which troubleshooting.md files the remedy, the right `retriable`, and its caller.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { KeelsonError } from '../../base/error';
import { packageRoot } from '../../base/node/package-info';
import { nullLogger } from '../../base/ports/logger';
import { reserveAddress } from '../../base/test-support/free-ports';
import { pollUntil } from '../../base/test-support/wait';
import { startRaftNode } from '../raft-entry';
import { connectStore, openStore, type StoreClient } from '../store-entry';
import { freeMembers, memberOptions, warningLog } from './store/test-support';

type Calls<Target> = Record<string, (target: Target) => Promise<unknown>>;

const ID = '00000000000000ab';
const QUICK = { requestTimeoutMs: 1_000, profile: 'fast', logger: nullLogger } as const;
const root = t.testdir();

const STORE_CALLS: Calls<StoreClient> = {
  get: (store) => store.get('key'),
  list: (store) => store.list({ prefix: '' }),
  count: (store) => store.count({ prefix: '' }),
  currentRevision: (store) => store.currentRevision(),
  put: (store) => store.put('key', 'value'),
  delete: (store) => store.delete('key'),
  txn: (store) => store.txn({ success: [{ kind: 'put', key: 'key', value: 'value' }] }),
  optimisticPut: (store) => store.optimisticPut('key', 'value', 0),
  compact: (store) => store.compact(1),
  lease: (store) => store.lease(10),
  keepAliveLease: (store) => store.keepAliveLease(ID),
  leaseList: (store) => store.leaseList(),
  lock: (store) => store.lock('name'),
  withLock: (store) => store.withLock('name', () => 1),
  webLock: (store) => store.locks.request('name', () => 1),
  campaign: (store) => store.election('name').campaign('value'),
  leader: (store) => store.election('name').leader(),
  viewGet: (store) => store.values('/').get('key'),
  viewList: (store) => store.values('/').list(),
  update: (store) => store.values('/').update('key', () => 1),
  transaction: (store) => store.transaction((tx) => tx.get(store.values('/'), 'key')),
  memberRemove: (store) => store.memberRemove(ID),
};

const RAFT_CALLS: Calls<Awaited<ReturnType<typeof startRaftNode>>> = {
  propose: (node) => node.propose(1),
  read: (node) => node.read(() => 1),
  snapshot: (node) => node.snapshot(),
  addMember: (node) => node.addMember('d', '127.0.0.1:1'),
  removeMember: (node) => node.removeMember('c'),
};

/** The texts in backticks in the first cell of each row. */
const DOCUMENTED = readFileSync(join(packageRoot(), 'docs/troubleshooting.md'), 'utf8')
  .split('\n')
  .flatMap((line) => /^\| (.*?) \|/.exec(line)?.[1]?.match(/(?<=`)[^`]+(?=`)/g) ?? []);

/** Runs all calls at once. `filedUnder` is the text of troubleshooting.md, with `…` for any. */
async function expectAll<Target>(
  t: Test,
  [form, target, calls]: readonly [string, Target, Calls<Target>],
  filedUnder: string,
  retriable: boolean,
): Promise<void> {
  t.ok(DOCUMENTED.includes(filedUnder), `troubleshooting.md has "${filedUnder}"`);
  const message = new RegExp(RegExp.escape(filedUnder).replaceAll('…', '.*'));
  async function theCaller([name, call]: [string, Calls<Target>[string]]): Promise<void> {
    try {
      await call(target);
      t.fail(`${form}, ${name}: it succeeded`);
    } catch (error) {
      t.match(error, { message, retriable, stack: /theCaller/ }, `${form}, ${name}`);
    }
  }
  await Promise.all(Object.entries(calls).map(theCaller));
}

const plain = (endpoints: string[]) =>
  connectStore({ endpoints, insecurePlaintext: true, requestTimeoutMs: QUICK.requestTimeoutMs });

async function raftMembers(folder: string, ...ids: string[]) {
  const members = await freeMembers(...ids);
  const machine = { apply: () => undefined, snapshot: () => 0, restore: () => undefined };
  const common = { members, bootstrap: true, ...machine, ...QUICK };
  return Promise.all(
    ids.map((id) => startRaftNode({ ...common, id, directory: join(root, folder, id) })),
  );
}

t.test('without a quorum', async (t) => {
  const members = await freeMembers('a', 'b', 'c');
  const [a, ...others] = await Promise.all(
    Object.keys(members).map((id) => openStore({ ...memberOptions(root, id, members), ...QUICK })),
  );
  await using own = a!;
  await own.ready();
  await using connected = plain(Object.values(members));
  await pollUntil(() => connected.put('key', 'value').then(Boolean, () => false));
  for (const other of others) await other.close();
  await pollUntil(async () => (await own.status()).leaderId === undefined);
  await using later = plain(Object.values(members));
  const calls = {
    ...STORE_CALLS,
    requestProgress: async (store: StoreClient) => {
      await using watch = store.watch({ key: 'key' });
      await watch.requestProgress();
    },
  };
  for (const [form, store] of Object.entries({ own, connected, later })) {
    await expectAll(t, [form, store, calls], '… has no leader', true);
  }

  const [node, ...peers] = await raftMembers('quorum', 'a', 'b', 'c');
  await pollUntil(() => node!.status().leader !== undefined);
  for (const peer of peers) await peer.stop();
  await pollUntil(() => node!.status().leader === undefined);
  await expectAll(t, ['raft', node!, RAFT_CALLS], 'No quorum is reachable', true);
  await node!.stop();
});

t.test('without a member that listens', async (t) => {
  await using store = plain([await reserveAddress()]);
  await expectAll(t, ['client', store, STORE_CALLS], 'all replicas are unreachable', true);
});

const FORMS = {
  memory: () => openStore(),
  directory: (directory: string) => openStore({ directory, logger: nullLogger }),
  shared: (directory: string) => openStore({ directory, shared: true, logger: nullLogger }),
  member: async (directory: string) =>
    openStore({ ...memberOptions(root, 'a', await freeMembers('a')), ...QUICK, directory }),
};

t.test('after a close', async (t) => {
  const client = async () => plain([await reserveAddress()]);
  for (const [form, open] of Object.entries({ ...FORMS, client })) {
    const store = await open(join(root, `closed-${form}`));
    await store[Symbol.asyncDispose]();
    await expectAll(t, [form, store, STORE_CALLS], '… client is closed', false);
  }
  const [node] = await raftMembers('stopped', 'a');
  await node!.stop();
  await expectAll(t, ['raft', node!, RAFT_CALLS], 'the member "…" has stopped', false);
});

t.test('after the store has failed', async (t) => {
  for (const form of ['directory', 'shared', 'member'] as const) {
    const directory = join(root, `failed-${form}`);
    await using store = await FORMS[form](directory);
    rmSync(directory, { recursive: true });
    await t.rejects(store.ended);
    await expectAll(t, [form, store, STORE_CALLS], 'The store has stopped: …', false);
  }
});

t.test('beyond a limit', async (t) => {
  const members = await freeMembers('a');
  const small = { quotaBytes: 1, logger: nullLogger };
  await using member = await openStore({
    ...memberOptions(join(root, 'limit'), 'a', members),
    ...small,
  });
  await using shared = await openStore({
    directory: join(root, 'limit/s'),
    shared: true,
    ...small,
  });
  await using client = connectStore({ endpoints: Object.values(members), insecurePlaintext: true });
  const writesOf = (value: string): Calls<StoreClient> => ({
    put: (store) => store.put('key', value),
    optimisticPut: (store) => store.optimisticPut('new', value, 0),
    set: (store) => store.values('/').set('key', value),
  });
  for (const [form, store] of Object.entries({ member, shared, client })) {
    await expectAll(t, [form, store, writesOf('x'.repeat(2 ** 21))], 'Request too large', false);
    await pollUntil(() => store.put('key', 'x'.repeat(2 ** 16)).then(() => false, Boolean));
    const full = 'Storage quota exceeded (NOSPACE alarm on …)';
    await expectAll(t, [form, store, writesOf('value')], full, false);
  }
  for (const [form, open] of Object.entries(FORMS)) {
    await using store = await open(join(root, `compacted-${form}`));
    await store.ready();
    const { revision } = await store.put('key', 'old');
    await store.compact((await store.put('key', 'new')).revision);
    const reads: Calls<StoreClient> = {
      get: () => store.get('key', { revision }),
      list: () => store.list({ prefix: '' }, { revision }),
      count: () => store.count({ prefix: '' }, { revision }),
    };
    await expectAll(t, [form, store, reads], 'Revision … has been compacted', false);
  }
});

t.test('with the signal of a lease that has ended', async (t) => {
  await using store = await openStore();
  const lease = await store.lease(10);
  await lease.revoke();
  const { signal } = lease;
  const calls: Calls<StoreClient> = {
    get: () => store.get('key', { signal }),
    put: () => store.put('key', 'value', { signal }),
    lock: () => store.lock('name', { signal }),
    update: () => store.values('/').update('key', () => 1, { signal }),
  };
  await expectAll(t, ['memory', store, calls], 'Lease … was released', false);
});

t.test('a loop on an error that needs no I/O lets timers run', async (t) => {
  const [node] = await raftMembers('loop', 'a');
  await node!.propose(1);
  const timer = { hasRun: false };
  setTimeout(() => (timer.hasRun = true));
  for (let tries = 0; tries < 10_000 && !timer.hasRun; tries++) {
    const error = (await node!.transferLeadership().catch((it: unknown) => it)) as KeelsonError;
    if (!error.retriable) break;
  }
  t.ok(timer.hasRun);
  await node!.stop();
});

t.test('a lock names the data key that it waits for, and no other holder', async (t) => {
  const { lines, logger } = warningLog();
  await using store = await openStore({ directory: join(root, 'lock'), logger });
  const holder = await store.lock('/users/ada');
  const { leaseId } = await store.grantLease(60);
  await store.put(`/users/ada/${BigInt(`0x${leaseId}`)}`, 'a candidate of etcd3', { leaseId });
  t.equal(await store.tryLock('/users/ada'), undefined);
  await holder.release();
  t.equal(await store.tryLock('/users/ada'), undefined);
  t.strictSame(lines, []);
  await store.put('/users/ada/profile', 'data', { leaseId });
  const waiting = store.withLock('/users/ada', () => 'granted');
  await pollUntil(() => lines.length > 0);
  t.match(lines, [/^a data key below the name of a lock .* \/users\/ada\/profile/]);
  await store.revokeLease(leaseId);
  t.equal(await waiting, 'granted');
  await store.put('/users/bob/profile', 'data');
  t.equal(await store.tryLock('/users/bob'), undefined);
  t.match(lines.at(-1), '/users/bob/profile');
});
