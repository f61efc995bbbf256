/** Client failover: which state carries over to the next replica, and which must not. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import type { LinkHandler, Network } from '../../../base/ports/network';
import { MessageBuffer } from '../../../base/protobuf';
import { RELEASE_NUMBER } from '../../../base/releases';
import { SeededRandom } from '../../../base/ports/random';
import { Simulator } from '../../../base/test-support/simulator';
import { FaultyProcess } from '../../../base/test-support/simulator/faulty-process';
import { storeError } from '../../errors';
import type { GetResult, Revision } from '../../kv';
import { double, World } from '../../test-support/wire-world';
import { createKvClient } from './kv-client';
import { ReplicaSelector, SELECTOR_TIMES } from './replica-selector';
import { writeServerMessage } from '../codec/server-codec';

const NONE = 0 as Revision;
const ALL = { start: new Uint8Array(0), end: undefined };

t.test('a read that is sent again is not older than what came meanwhile (S50)', async (t) => {
  const world = new World('sent again');
  const { kv } = await world.store();
  await world.run(kv.optimisticPut(utf8('k'), utf8('1'), NONE));
  const silent = double(kv, { get: () => new Promise<GetResult>(() => undefined) });
  const first = await world.serve('a', silent);
  const asked: (boolean | undefined)[] = [];
  const lagging = double(kv, {
    localRevision: () => 1 as Revision,
    get: (key, options) => {
      asked.push(options?.serializable);
      return kv.get(key, options);
    },
  });
  await world.serve('b', lagging);
  const client = world.client(['a', 'b']);
  const reading = client.get(utf8('k'), { serializable: true });
  t.equal((await world.run(client.count(ALL, { serializable: true }))).revision, 2);
  first.process.kill();
  await world.run(reading);
  t.same(asked, [false], 'a replica that lags confirms first');
});

t.test('a repeat that meets corruption leaves the outcome unknown', async (t) => {
  const world = new World('corrupt');
  const { kv } = await world.store();
  let received = 0;
  const silent = () => {
    received += 1;
    return new Promise<never>(() => undefined);
  };
  const first = await world.serve('a', double(kv, { optimisticPut: silent }));
  const corrupt = () => Promise.reject(storeError('STORE_CORRUPT', 'checksum mismatch'));
  await world.serve('b', double(kv, { optimisticPut: corrupt }));
  const write = world.client(['a', 'b']).optimisticPut(utf8('k'), utf8('1'), NONE);
  await world.simulator.runUntil('the write has arrived', () => received === 1);
  first.process.kill();
  await t.rejects(world.run(write), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
});

t.test("a request that finds no replica does not report another call's error", async (t) => {
  const world = new World('other call');
  const { kv } = await world.store();
  const reject = () => Promise.reject(storeError('RAFT_NO_LEADER', 'Cannot serve the other call'));
  await world.serve('a', double(kv, { openSession: reject }), { hasLeader: () => false });
  const write = world.client(['a']).optimisticPut(utf8('k'), utf8('1'), NONE);
  await t.rejects(world.run(write), { message: /unreachable: a:1: a:1 has no leader[^:]*$/ });
});

for (const call of ['optimisticPut', 'openSession'] as const) {
  t.test(`a full disk that rejects ${call} fails a write with its cause`, async (t) => {
    const world = new World('full');
    const { kv } = await world.store();
    const full = double(kv, { [call]: () => Promise.reject(storeError('RAFT_NO_SPACE', 'full')) });
    await Promise.all([world.serve('a', full), world.serve('b', full), world.serve('c', kv)]);
    const put = (endpoints: string[]) =>
      world.run(world.client(endpoints).optimisticPut(utf8('k'), utf8('1'), NONE));
    await t.rejects(put(['a', 'b']), { code: 'RAFT_NO_SPACE', outcome: 'none' });
    await t.resolves(put(['a', 'b', 'c']), 'a member with space takes it');
  });

  t.test(`a write succeeds if the disk stops rejecting ${call} within its timeout`, async (t) => {
    const world = new World('freed');
    const { kv } = await world.store();
    const freedMs = world.simulator.nowMs + 6_000;
    const original = kv[call].bind(kv) as (...args: unknown[]) => Promise<never>;
    const onceFreed = (...args: unknown[]) =>
      world.simulator.nowMs < freedMs
        ? Promise.reject(storeError('RAFT_NO_SPACE', 'full'))
        : original(...args);
    await world.serve('a', double(kv, { [call]: onceFreed }));
    await t.resolves(world.run(world.client(['a']).optimisticPut(utf8('k'), utf8('1'), NONE)));
  });
}

t.test('a client pauses ever longer while its writes are rejected for overload', async (t) => {
  const world = new World('backoff');
  const { kv } = await world.store();
  const arrivals: number[] = [];
  const optimisticPut = () => {
    arrivals.push(world.simulator.nowMs);
    return Promise.reject(storeError('STORE_OVERLOADED', 'too many requests'));
  };
  await world.serve('a', double(kv, { optimisticPut }));
  const client = world.client(['a']);
  for (let i = 0; i < 5; i++) {
    const write = client.optimisticPut(utf8('k'), utf8('1'), NONE);
    await t.rejects(world.run(write), { code: 'STORE_OVERLOADED', outcome: 'none' });
  }
  t.same(
    arrivals.slice(1).map((atMs, i) => atMs - arrivals[i]! >= 100 * 2 ** i),
    [true, true, true, true],
  );
});

t.test('an established connection outlives its dial timeout', async (t) => {
  const simulator = new Simulator('dial');
  const { clock } = simulator.process('client');
  const dials: { readonly address: string; readonly handler: LinkHandler; isClosed: boolean }[] =
    [];
  const link = { remoteAddress: '', peerNames: [], bufferedBytes: 0, send: () => true };
  const network: Pick<Network, 'dial'> = {
    dial: (address, _protocol, handler) => {
      const dial = { address, handler, isClosed: false };
      dials.push(dial);
      const nothing = (): void => undefined;
      return { ...link, pause: nothing, resume: nothing, close: () => void (dial.isClosed = true) };
    },
  };
  const hello = (number: number, hasLeader: boolean): void => {
    const writer = new MessageBuffer();
    const names = { clusterId: '00000000000000c1', memberId: '0000000000000001' };
    const versions = { protocolVersion: 1, release: RELEASE_NUMBER };
    writeServerMessage(writer, 0, { kind: 'hello', ...versions, ...names, hasLeader });
    dials[number]?.handler.onFrame(writer.take());
  };
  const nothing = (): void => undefined;
  const selector = new ReplicaSelector(
    {
      network: network as Network,
      clock,
      logger: nullLogger,
      random: new SeededRandom('dial'),
      endpoints: ['a:1', 'b:1'],
    },
    {
      onCurrent: nothing,
      onMessage: nothing,
      beforeFlush: nothing,
      onLost: nothing,
      onAbandoned: nothing,
      onPing: nothing,
      onIncompatible: nothing,
      onReplaced: nothing,
      isWaiting: () => true,
      isUsing: () => true,
    },
  );
  selector.want();
  hello(0, false);
  // Without a leader there, the other replica is dialled twice. The second handshake is slow.
  await simulator.runUntil('the other is dialled', () => dials.length === 2);
  dials[1]?.handler.onClose({ code: 1006, message: 'refused' });
  await simulator.runUntil('it is dialled again', () => dials.length === 3);
  selector.leave(selector.current!, 'it refused a request');
  await simulator.runFor(5);
  hello(2, true);
  t.equal(selector.current?.address, dials[2]?.address);
  await simulator.runFor(SELECTOR_TIMES.connectTimeoutMs.first + 500);
  t.notOk(dials[2]?.isClosed);
  t.equal(dials.length, 3, 'nor is another one dialled');
  selector.close();
});

t.test('the time in which a client is blocked does not time its requests out', async (t) => {
  const world = new World('blocked');
  const { simulator } = world;
  const { kv } = await world.store();
  await world.serve('a', double(kv, { count: () => new Promise<never>(() => undefined) }));
  const process = new FaultyProcess(simulator, 'blocked');
  const options = { clock: process.clock, random: simulator.random, endpoints: ['a:1'] };
  const client = createKvClient({ ...options, network: world.network.of(process) });
  const block = async <T>(calls: Promise<T>) => {
    process.pause();
    await simulator.runFor(12_000);
    process.resume();
    return world.run(calls);
  };
  t.match(await block(client.endpointStatus()), [{ reachable: true }]);
  const write = client.optimisticPut(utf8('k'), utf8('1'), NONE);
  t.ok((await block(write)).succeeded, 'a write that needs a connection and a session first');
  const watch = client.watch(ALL, {});
  const calls = Promise.all([client.get(utf8('k')), watch.requestProgress()]);
  t.match(await block(calls), [{ revision: 2 }, 2]);
  await t.rejects(block(client.count(ALL)), { code: 'STORE_TIMEOUT' }, 'silence still counts');
});
