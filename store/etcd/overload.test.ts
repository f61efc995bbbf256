/**
 * Goal: admission knows a gRPC call's deadline and connection (R110). Method: a store that rejects.
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { MemoryEngine } from '../engine';
import { storeError } from '../errors';
import type { KeyValue, OperationResult, TxnResult } from '../kv';
import { openLocalStore } from '../replica';
import { EtcdCaller, loneShare, withEtcd } from '../test-support/etcd-member';
import type { TxnAttempt } from '../wire';
import { KV } from './proto';
import { checkTxnAnswer } from './services/range-reading';

t.test(
  "a write carries its connection and time left, and a rejection has etcd's text",
  async (t) => {
    const random = new SeededRandom('overload');
    const local = await openLocalStore({
      engine: new MemoryEngine(),
      clock: new RealClock(),
      random,
    });
    t.teardown(() => local.close());
    const attempts: TxnAttempt[] = [];
    local.kv.txn = (_txn, attempt = {}) => {
      attempts.push(attempt);
      return Promise.reject(storeError('STORE_OVERLOADED', 'busy'));
    };
    const { caller, address } = await withEtcd(t, { store: local.kv });
    const second = new EtcdCaller(address.replace('127.0.0.1', 'ipv4:127.0.0.1'));
    t.teardown(() => second.close());
    const put = { key: utf8('k') };
    const rejection = { code: 8, details: 'etcdserver: too many requests' };
    await t.rejects(caller.ask(KV.put, put), rejection);
    await t.rejects(caller.ask(KV.put, put, { 'grpc-timeout': '100S' }), rejection);
    await t.rejects(second.ask(KV.put, put), rejection);
    const [plain, timed, other] = attempts;
    t.equal(plain!.timeoutMs, undefined);
    t.ok(timed!.timeoutMs! > 50_000 && timed!.timeoutMs! <= 100_000);
    t.ok(plain!.connection === timed!.connection && plain!.connection !== other!.connection);
  },
);

t.test('writes that were applied do not get the status of overload', (t) => {
  const keyValues = [{ key: utf8('k'), value: new Uint8Array(5_000_000) } as KeyValue];
  const range = { kind: 'range', keyValues, more: false, count: 1 } as const;
  const put = { kind: 'put', previous: undefined } as const;
  const nested = { kind: 'txn', result: { results: [put] } as unknown as TxnResult } as const;
  const check = (bytesMax: number, ...results: OperationResult[]) =>
    checkTxnAnswer({ results }, loneShare(bytesMax));
  t.doesNotThrow(() => check(6_000_000, put, range));
  t.throws(() => check(1, range), { code: 'resourceExhausted' });
  for (const write of [put, nested]) {
    t.throws(() => check(1, write, range), { code: 'internal', message: /writes were applied/ });
  }
  t.end();
});
