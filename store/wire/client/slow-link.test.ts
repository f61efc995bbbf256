/** A client keeps a connection on which a large frame arrives slowly, and leaves a silent one. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Network } from '../../../base/ports/network';
import type { Revision } from '../../kv';
import { double, World } from '../../test-support/wire-world';
import { Questions } from './questions';
import { withLogin } from './with-login';

const KEY = utf8('large');
const NONE = 0 as Revision;
const ALL = { start: new Uint8Array(0), end: undefined };
const VALUE_BYTES = 800_000;
const BYTES_PER_MS = 100;

/** A network whose first link receives at 100 kB/s, until it has `bytesMax` bytes. */
function trickling({ simulator }: World, own: Network, dialled: string[], bytesMax: number) {
  const dial: Network['dial'] = (address, protocol, handler) => {
    if (dialled.push(address) > 1) return own.dial(address, protocol, handler);
    let queuedBytes = 0;
    let endMs = 0;
    const link = own.dial(address, protocol, {
      onClose: (reason) => handler.onClose(reason),
      onFrame: (frame) => {
        const copy = Uint8Array.from(frame);
        queuedBytes += copy.length;
        endMs = Math.max(endMs, simulator.nowMs) + copy.length / BYTES_PER_MS;
        if (queuedBytes > bytesMax) return;
        simulator.schedule(endMs - simulator.nowMs, () => handler.onFrame(copy));
      },
    });
    const get = (): number => {
      const leftBytes = Math.round(Math.max(0, endMs - simulator.nowMs) * BYTES_PER_MS);
      return Math.min(queuedBytes - leftBytes, bytesMax);
    };
    return Object.defineProperty(link, 'receivedBytes', { get });
  };
  return withLogin({ listen: (...given) => own.listen(...given), dial }, {});
}

async function setUp(name: string, bytesMax = Infinity) {
  const world = new World(name);
  const { kv } = await world.store();
  await world.run(kv.optimisticPut(KEY, new Uint8Array(VALUE_BYTES), NONE));
  for (const replica of ['a', 'b']) await world.serve(replica, kv);
  const dialled: string[] = [];
  return { world, kv, dialled, slow: (own: Network) => trickling(world, own, dialled, bytesMax) };
}

for (const replicas of [['a'], ['a', 'b']]) {
  t.test(`with ${replicas.length} replicas, a slow response needs one connection`, async (t) => {
    const { world, dialled, slow } = await setUp(t.name);
    const { keyValue } = await world.run(world.client(replicas, slow).get(KEY));
    t.equal(keyValue?.value.length, VALUE_BYTES);
    t.same(dialled, ['a:1']);
  });

  t.test(
    `with ${replicas.length} replicas, a response that stops is asked for again`,
    async (t) => {
      const { world, dialled, slow } = await setUp(t.name, VALUE_BYTES / 10);
      const { keyValue } = await world.run(world.client(replicas, slow).get(KEY));
      t.equal(keyValue?.value.length, VALUE_BYTES);
      t.equal(dialled.length, 2);
    },
  );
}

t.test('a question waits for its response only while that arrives', async (t) => {
  const ask = async (bytesMax: number): Promise<unknown> => {
    const { world, slow } = await setUp(t.name, bytesMax);
    const process = world.simulator.process('asker');
    const network = slow(world.network.of(process));
    const options = { address: 'a:1', silenceMs: 1_000, subject: 'Get' };
    const questions = new Questions({ network, clock: process.clock, ...options });
    const read = { revision: NONE, serializable: false, seenRevision: NONE };
    return world.run(questions.ask({ kind: 'get', key: KEY, read }, 'get'));
  };
  await t.resolves(ask(Infinity));
  await t.rejects(ask(VALUE_BYTES / 2), { message: /no response within 1000 ms/ });
});

/** Adds 12 values of 800 kB, which take 96 s to arrive. */
async function setUpBusy(name: string) {
  const found = await setUp(name);
  const { world, kv } = found;
  const keys = Array.from({ length: 12 }, (_, index) => utf8(`more/${index}`));
  for (const key of keys) await world.run(kv.optimisticPut(key, new Uint8Array(VALUE_BYTES), NONE));
  const { leaseId } = await world.run(kv.grantLease(600));
  return { ...found, leaseId };
}

t.test('renewals pass a large result on one more connection, and only then', async (t) => {
  const { world, dialled, slow, leaseId } = await setUpBusy(t.name);
  const client = world.client(['a'], slow);
  await world.run(client.keepAliveLease(leaseId));
  t.same(dialled, ['a:1']);
  const success = [{ kind: 'deleteRange', range: ALL, withPrevious: true }] as const;
  const taking = client.txn({ compare: [], success, failure: [] });
  for (let round = 0; round < 3; round++) {
    await world.simulator.runFor(5_000);
    const renewals = [client.keepAliveLease(leaseId), client.keepAliveLease(leaseId)];
    t.has(await world.run(Promise.all(renewals), 2_000), [
      { ttlSeconds: 600 },
      { ttlSeconds: 600 },
    ]);
  }
  t.has(await world.run(taking, 200_000), { results: [{ deleted: 13 }] });
  t.same(dialled, ['a:1', 'a:1']);
});

t.test('a renewal that waits for its replica, and not for the link, takes no detour', async (t) => {
  const { world, kv, dialled, slow, leaseId } = await setUpBusy(t.name);
  const keepAliveLease: typeof kv.keepAliveLease = async (id) => {
    await new Promise<void>((resolve) => void world.simulator.schedule(3_000, resolve));
    return kv.keepAliveLease(id);
  };
  await world.serve('late', double(kv, { keepAliveLease }));
  await world.run(world.client(['late'], slow).keepAliveLease(leaseId));
  t.same(dialled, ['late:1']);
});

t.test('a renewal passes a large request that is still being sent', async (t) => {
  const { world, dialled, leaseId } = await setUpBusy(t.name);
  const uploading = (own: Network): Network => ({
    listen: (...given) => own.listen(...given),
    dial: (address, protocol, handler) => {
      const link = own.dial(address, protocol, handler);
      if (dialled.push(address) > 1) return link;
      const send = link.send.bind(link);
      let endMs = 0;
      link.send = (frame) => {
        const { simulator } = world;
        const copy = Uint8Array.from(frame);
        endMs = Math.max(endMs, simulator.nowMs) + copy.length / BYTES_PER_MS;
        simulator.schedule(endMs - simulator.nowMs, () => send(copy));
        return true;
      };
      return link;
    },
  });
  const client = world.client(['a'], uploading);
  await world.run(client.optimisticPut(utf8('small'), KEY, NONE));
  const put = client.optimisticPut(utf8('upload'), new Uint8Array(300_000), NONE);
  await world.simulator.runFor(100);
  t.has(await world.run(client.keepAliveLease(leaseId), 1_500), { ttlSeconds: 600 });
  await t.resolves(world.run(put));
});

t.test('a list outlasts the timeout only while its parts arrive', async (t) => {
  const { world, kv, slow } = await setUpBusy(t.name);
  const page = await world.run(world.client(['a'], slow).list(ALL), 200_000);
  t.equal(page.keyValues.length, (await world.run(kv.list(ALL))).keyValues.length);
  t.ok(page.keyValues.length >= 4, 'they take over 30 s');

  const list: typeof kv.list = (...asked) => kv.list(...asked).then(() => new Promise(() => 0));
  await world.serve('stalling', double(kv, { list }));
  await t.rejects(world.run(world.client(['stalling']).list(ALL), 12_000), {
    code: 'STORE_TIMEOUT',
  });
});

/** A network whose links send at 100 kB/s. As on a WebSocket, receipts arrive meanwhile. */
function uploading({ simulator }: World, own: Network): Network {
  const dial: Network['dial'] = (...given) => {
    const link = own.dial(...given);
    const send = link.send.bind(link);
    let endMs = 0;
    link.send = (frame) => {
      const copy = Uint8Array.from(frame);
      endMs = Math.max(endMs, simulator.nowMs) + copy.length / BYTES_PER_MS;
      simulator.schedule(endMs - simulator.nowMs, () => void send(copy));
      return true;
    };
    const get = (): number => Math.floor(Math.min(simulator.nowMs, endMs));
    return Object.defineProperty(link, 'receivedBytes', { get });
  };
  return { listen: (...given) => own.listen(...given), dial };
}

t.test('a put may take nearly the whole request timeout to upload', async (t) => {
  const { world } = await setUp(t.name);
  for (const [bytes, options] of [
    [900_000, {}],
    [1_500_000, { requestTimeoutMs: 16_000 }],
  ] as const) {
    const client = world.client(['a'], (own) => uploading(world, own), options);
    const putting = client.optimisticPut(utf8(`${bytes}`), new Uint8Array(bytes), NONE);
    t.has(await world.run(putting, 20_000), { succeeded: true });
  }
});
