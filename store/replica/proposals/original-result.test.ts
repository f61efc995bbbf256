/** A repeated write gets the result of its first application, whatever happened since (S54). */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { txnAnswerBytes } from '../../answer-size';
import type { CommandResult } from '../../command';
import type { StoreError } from '../../errors';
import { failureOf } from '../../etcd/client/failure';
import { toGrpcError } from '../../etcd/refusals';
import type { Compare, Operation, Revision, Txn } from '../../kv';
import { checkTxnAnswer } from '../../etcd/services/range-reading';
import { evaluateTxnAt } from '../../state';
import { Bench, put as putCommand } from '../../state/test-support';
import { loneShare } from '../../test-support/etcd-member';
import { World } from '../../test-support/wire-world';
import type { WriteAttempt } from '../../write-id';
import { originalResult } from './original-result';

const LEASE = '00000000000000aa';

async function setUp(seed: string) {
  const world = new World(seed);
  const { kv } = await world.store();
  const session = await world.run(kv.openSession());
  let sequence = 0;
  /** The first attempt of a new write, and its repeat. */
  const attempts = (): [WriteAttempt, WriteAttempt] => {
    const writeId = { ...session, sequence: ++sequence, firstPending: 1 };
    return [{ writeId }, { writeId, isRepeat: true }];
  };
  return { world, kv, attempts };
}

const put = (key: string, value: string, withPrevious = false): Operation => ({
  kind: 'put',
  key: utf8(key),
  value: utf8(value),
  leaseId: NO_ID,
  withPrevious,
});
const txnOf = (...success: Operation[]): Txn => ({ compare: [], success, failure: [] });

function bytesAsText(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  return original instanceof Uint8Array ? fromUtf8(original) : value;
}

function randomTxn(random: Random, revision: number, depth = 0): Txn {
  const key = () => `k${random.below(6)}`;
  const range = () =>
    random.below(3) > 0 ? { key: utf8(key()) } : { start: utf8(key()), end: utf8(key()) };
  const compare = (): Compare => ({
    range: range(),
    operator: random.pick(['greater', 'less', 'notEqual']),
    target: 'modRevision',
    number: Math.max(0, revision - random.below(8)),
  });
  const operation = (): Operation => {
    const withPrevious = random.below(2) === 0;
    const kind = random.below(depth < 2 ? 7 : 6);
    if (kind < 3) return put(key(), `v${revision}`, withPrevious);
    if (kind < 4) return { kind: 'deleteRange', range: range(), withPrevious };
    if (kind > 5) return { kind: 'txn', txn: randomTxn(random, revision, depth + 1) };
    const at = random.pick([0, 0, Math.max(1, revision - 2), revision, revision + 3]) as Revision;
    const flags = { keysOnly: false, countOnly: random.below(5) === 0, limit: random.below(3) };
    return { kind: 'range', range: range(), revision: at, ...flags };
  };
  const some = <T>(make: () => T) => Array.from({ length: random.below(3) }, make);
  const success = depth === 0 ? [put(`top${random.below(2)}`, ''), ...some(operation)] : [];
  return { compare: some(compare), success, failure: some(operation) };
}

t.test('a repeat gets its result although the range has grown beyond the limits', async (t) => {
  const { world, kv, attempts } = await setUp('refilled');
  const range = { start: utf8('k'), end: utf8('l') };
  const flags = { revision: 0 as Revision, keysOnly: false, countOnly: false, limit: 0 };
  const reads = Array<Operation>(70).fill({ kind: 'range', range, ...flags });
  const txn = txnOf(...reads, { kind: 'deleteRange', range, withPrevious: true });
  await world.run(kv.txn(txnOf(put('k', 'small'))));
  const [first, repeat] = attempts();
  const result = await world.run(kv.txn(txn, first));
  await world.run(kv.txn(txnOf(put('k', 'x'.repeat(1_000_000)))));
  const text = (value: unknown): string => JSON.stringify(value, bytesAsText);
  t.equal(text(await world.run(kv.txn(txn, repeat))), text(result));
  const [, unapplied] = attempts();
  await t.rejects(world.run(kv.txn(txn, unapplied)), /returns more than/);
});

t.test('random transactions repeat with their original results', async (t) => {
  const { world, kv, attempts } = await setUp('random');
  const random = new SeededRandom('original result');
  const settle = (txn: Txn, attempt: WriteAttempt) =>
    world.run(kv.txn(txn, attempt)).then(
      (result) => JSON.stringify(result, bytesAsText),
      (error: unknown) => (error as StoreError).code,
    );
  const sent = [];
  for (let i = 0; i < 400; i++) {
    const txn = randomTxn(random, kv.localRevision());
    const [first, repeat] = attempts();
    sent.push({ txn, repeat, result: await settle(txn, first) });
  }
  const revision = kv.localRevision();
  const repeated = [];
  for (const { txn, repeat } of sent) repeated.push(await settle(txn, repeat));
  t.strictSame(
    repeated,
    sent.map(({ result }) => result),
  );
  t.equal(kv.localRevision(), revision, 'nothing was applied again');
  for (const part of ['"succeeded":false', '"modRevision"', '"deleted":1', 'FUTURE_REVISION']) {
    t.ok(repeated.filter((each) => each.includes(part)).length >= 5, `several have ${part}`);
  }
});

t.test('a failed comparison stays failed after the key has come to match', async (t) => {
  const { world, kv, attempts } = await setUp('comparison');
  const [first, repeat] = attempts();
  const swap = (attempt: WriteAttempt) =>
    world.run(kv.optimisticPut(utf8('k'), utf8('mine'), 2 as Revision, attempt));
  const original = await swap(first);
  t.strictSame(original, { succeeded: false, revision: 1, keyValue: undefined });
  await world.run(kv.txn(txnOf(put('k', 'theirs'))));
  t.strictSame(await swap(repeat), original);
});

t.test('a rejected write stays rejected after its cause has gone', async (t) => {
  const { world, kv, attempts } = await setUp('rejected');
  const [first, repeat] = attempts();
  const create = (attempt: WriteAttempt) =>
    world.run(
      kv.optimisticPut(utf8('k'), utf8('v'), 0 as Revision, { leaseId: LEASE, ...attempt }),
    );
  await t.rejects(create(first), { code: 'STORE_LEASE_NOT_FOUND' });
  await world.run(kv.grantLease(60, { leaseId: LEASE }));
  await t.rejects(create(repeat), { code: 'STORE_LEASE_NOT_FOUND', outcome: 'none' });
});

t.test(
  'a repeated grant names the same lease, and a repeated revoke spares a new one',
  async (t) => {
    const { world, kv, attempts } = await setUp('leases');
    const [grant, regrant] = attempts();
    const lease = await world.run(kv.grantLease(60, grant));
    const { leaseId } = lease;
    t.strictSame(await world.run(kv.grantLease(60, regrant)), lease);
    t.strictSame((await world.run(kv.leaseList())).leaseIds, [leaseId]);
    const [revoke, rerevoke] = attempts();
    const revoked = await world.run(kv.revokeLease(leaseId, revoke));
    await world.run(kv.grantLease(30, { leaseId }));
    t.strictSame(await world.run(kv.revokeLease(leaseId, rerevoke)), revoked);
    t.equal((await world.run(kv.keepAliveLease(leaseId))).ttlSeconds, 30);
  },
);

t.test('after a compaction, only a result that held data is unknown', async (t) => {
  const { world, kv, attempts } = await setUp('compacted');
  const [plain, plainRepeat] = attempts();
  const [read, readRepeat] = attempts();
  const [compact, compactRepeat] = attempts();
  const original = await world.run(kv.txn(txnOf(put('k', '1')), plain));
  await world.run(kv.txn(txnOf(put('k', '2', true)), read));
  const compacted = await world.run(kv.compact(3 as Revision, compact));
  t.strictSame(await world.run(kv.compact(3 as Revision, compactRepeat)), compacted);
  t.strictSame(await world.run(kv.txn(txnOf(put('k', '1')), plainRepeat)), original);
  await t.rejects(world.run(kv.txn(txnOf(put('k', '2', true)), readRepeat)), {
    code: 'STORE_SESSION_EXPIRED',
    outcome: 'unknown',
  });
  t.equal(kv.localRevision(), 3);
});

t.test('a sequence that is reused for another kind of write is rejected', async (t) => {
  const { world, kv, attempts } = await setUp('reused');
  const grant = (attempt: WriteAttempt) => kv.grantLease(60, attempt);
  const write = (attempt: WriteAttempt) => kv.txn(txnOf(put('k', '1')), attempt);
  const swap = (attempt: WriteAttempt) => kv.txn(txnOf(put('k', '2', true)), attempt);
  const revoke = async (attempt: WriteAttempt) =>
    kv.revokeLease((await kv.grantLease(60)).leaseId, attempt);
  const compact = (attempt: WriteAttempt) => kv.compact(kv.localRevision(), attempt);
  const pairs: readonly (readonly ((attempt: WriteAttempt) => Promise<unknown>)[])[] = [
    [grant, write],
    [write, grant],
    [swap, grant],
    [write, revoke],
    [write, compact],
    [revoke, write],
    [revoke, grant],
  ];
  for (const [original, other] of pairs) {
    const [first, repeat] = attempts();
    await world.run(original!(first));
    await t.rejects(world.run(other!(repeat)), { code: 'STORE_INVALID' });
  }
});

t.test('a write whose result has outgrown the limit says that it took effect', async (t) => {
  const bench = await Bench.open();
  for (const key of ['big1', 'big2', 'big3']) await bench.one(putCommand(key, 'v'.repeat(2 ** 20)));
  const range = { start: utf8('big'), end: utf8('bih') };
  const reads = Array<Operation>(100).fill({
    kind: 'range',
    range,
    revision: 0,
    limit: 0,
  } as Operation);
  const exists = { range: { key: utf8('x') }, operator: 'greater', target: 'version', number: 0 };
  const txn = { compare: [exists as Compare], success: [], failure: [put('x', 'y'), ...reads] };
  const body = { kind: 'txn', txn } as const;
  const { outcome } = (await bench.one(body)) as CommandResult & { kind: 'repeat' };
  const error = await originalResult(body, outcome, bench.store).catch((it: unknown) => it);
  const message = /took effect with its failure branch.* at revision 4$/;
  const details = { appliedBranch: 'failure', previousRevision: 4 };
  t.match(error, { code: 'STORE_ANSWER_TOO_LARGE', retriable: false, message, details });
  t.equal(bench.store.revision(), 5);
  t.match(failureOf(toGrpcError(error)), { code: 'STORE_ANSWER_TOO_LARGE', message });
});

t.test('a result of 255 MiB is within the limit', async (t) => {
  const bench = await Bench.open();
  for (const key of ['big1', 'big2', 'big3']) await bench.one(putCommand(key, 'v'.repeat(2 ** 20)));
  const range = { start: utf8('big'), end: utf8('bih') };
  const read = { kind: 'range', range, revision: 0, limit: 0 } as Operation;
  const txn = { compare: [], success: Array<Operation>(85).fill(read), failure: [] };
  const result = await evaluateTxnAt(txn, bench.store.revision(), bench.store);
  t.equal(Math.floor(txnAnswerBytes(result, Infinity) / 2 ** 20), 255);
  t.doesNotThrow(() => checkTxnAnswer(result, loneShare()), "also for etcd's API");
});
