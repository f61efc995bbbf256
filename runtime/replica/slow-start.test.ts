/** A member whose start takes long is alive, says what it does, and then serves on its ports. */
import { writeFileSync } from 'node:fs';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import type { Acceptor, Link, Network } from '../../base/ports/network';
import { reserveAddress } from '../../base/test-support/free-ports';
import { ManualClock } from '../../base/test-support/manual-clock';
import { Simulator } from '../../base/test-support/simulator';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { KV } from '../../store/etcd/proto';
import { EtcdFace, type EtcdFaceOptions } from './etcd-api';
import { HELD_LIMITS, HeldConnections } from './held-connections';
import { SlowStart } from './slow-start';
import { etcdCaller, newAuthority, planMembers, startMember } from './test-support/real-members';

const dataDir = t.testdir();

async function statusOf(address: string, path: string): Promise<number> {
  const response = await fetch(`http://${address}${path}`);
  await response.arrayBuffer();
  return response.status;
}

t.test('a slow start keeps its ports open for a rebuild, and then for the replica', async (t) => {
  const simulator = new Simulator(t.name);
  const events: string[] = [];
  let accept: Acceptor | undefined;
  const link = { close: () => void events.push('link closed') } as unknown as Link;
  const network = {
    listen: (address: string, given: Acceptor) => {
      accept = given;
      events.push(`listen ${address}`);
      return Promise.resolve({ address, close: () => Promise.resolve(void events.push('close')) });
    },
  } as unknown as Network;
  const info = (_: string, fields?: LogFields) => void events.push(Object.values(fields!).join());
  const options = {
    network,
    address: 'own',
    clock: simulator.process('a').clock,
    logger: { ...nullLogger, info },
    onSlow: () => void events.push('slow'),
  };
  const slow = new SlowStart(options);
  const after = async (ms: number): Promise<string[]> => {
    await simulator.runFor(ms);
    return events.splice(0);
  };
  t.same(await after(2_900), []);
  t.same(await after(200), ['opening the state,3', 'slow', 'listen own']);
  t.equal(accept!(link, 'kv'), undefined, "keelson's clients move on at once");
  slow.onStep('rebuilding');
  const handler = { onFrame: () => undefined, onClose: () => undefined };
  const rebuild = await slow.network.listen('own', () => handler);
  t.equal(accept!(link, 'kv'), handler);
  t.same(await after(5_000), ['rebuilding,8']);
  await rebuild.close();
  t.same(await after(5_000), ['link closed', 'rebuilding,13']);
  t.equal(accept!(link, 'kv'), undefined);
  const replica = await slow.network.listen('own', () => handler);
  await slow.end();
  t.same(await after(60_000), []);
  await replica.close();
  t.same(events.splice(0), ['close']);

  const failing = new SlowStart(options);
  await after(3_000);
  await failing.end();
  t.same(events, ['close'], 'a start that fails leaves no port');
});

t.test('connections wait within bounds, and are passed on with their bytes', async (t) => {
  const clock = new ManualClock();
  const taken: Socket[] = [];
  let isServing = false;
  const held = new HeldConnections(clock, () => (isServing ? taken.push.bind(taken) : undefined));
  const connect = (): Socket => {
    const socket = new PassThrough() as unknown as Socket;
    held.accept(socket);
    return socket;
  };
  const first = Array.from({ length: HELD_LIMITS.connectionsMax }, connect);
  t.ok(connect().destroyed, 'one too many');
  first[0]!.end('preface');
  await once(first[0]!, 'close');
  clock.advance(HELD_LIMITS.heldMsMax - 1);
  t.notOk(first[1]!.destroyed);
  const late = connect();
  clock.advance(1);
  t.same([first[1]!.destroyed, late.destroyed], [true, false], 'a client that left has made room');
  const sent = ['a'.repeat(HELD_LIMITS.bytesMax), 'b'];
  for (const text of sent) await setImmediate(late.write(text));
  t.equal(late.readableLength, 1, 'reading has paused');
  isServing = true;
  clock.advance(HELD_LIMITS.pollMs + HELD_LIMITS.heldMsMax);
  t.ok(taken.length === 1 && taken[0] === late && !late.destroyed);
  t.equal(String(late.read(late.readableLength)), sent.join(''));

  isServing = false;
  const last = connect();
  held.close();
  t.same([last.destroyed, connect().destroyed, late.destroyed], [true, true, false]);
});

t.test('a member that has missed `auth enable` lets no client wait', async (t) => {
  const face = new EtcdFace(new ManualClock());
  const isClosedWith = (gap: string): boolean => {
    const socket = new PassThrough() as unknown as Socket;
    face.begin({ replica: { gap } } as unknown as EtcdFaceOptions);
    face.onHttp2(socket);
    return socket.destroyed;
  };
  t.same(['joining', 'rebuilt', 'missedAuthentication'].map(isClosedWith), [false, false, true]);
  await face.close();
});

t.test('a member that waits for a peer to rebuild from is alive, and clients wait', async (t) => {
  const members = await planMembers(2);
  const plain = await reserveAddress();
  const secure = await reserveAddress();
  const tls = await (await newAuthority(dataDir, 'clients'))('m0', { dnsNames: ['localhost'] });
  const optionsOf = (index: number, ...listenUrls: string[]) => {
    const { name, address } = members[index]!;
    const ports = { peer: { listenUrls: [`http://${address}`] }, client: { listenUrls, tls } };
    return { dataDir, members, name, ports };
  };
  const first = optionsOf(0, `http://${plain}`, `https://${secure}`);
  const second = optionsOf(1, 'http://127.0.0.1:0');
  const both = await Promise.all([startMember(t, first), startMember(t, second)]);
  for (const { replica } of both) await replica.kv.currentRevision();
  for (const member of both) await member.close();
  writeFileSync(join(dataDir, 'm0/state/CURRENT-STATE'), 'damaged');

  const step = Promise.withResolvers<unknown>();
  const info = (message: string, fields?: LogFields): void => {
    if (message === 'still starting') step.resolve(fields?.['step']);
  };
  const metricsListen = await reserveAddress();
  const starting = startMember(t, { ...first, metricsListen }, { ...nullLogger, info });
  t.equal(await step.promise, 'rebuilding the state');
  // Without `waitForReady`, a call fails with the first connection that is closed.
  const reads = [etcdCaller(t, plain), etcdCaller(t, secure, tls)].map((caller) =>
    caller.ask(KV.range, { key: Uint8Array.of(1), serializable: true }),
  );
  await waitFor('the metrics port listens', () => statusOf(metricsListen, '/livez'));
  const alive = ['/livez', '/livez?exclude=NOSPACE', '/health?exclude=NOSPACE&serializable=true'];
  const paths = [...alive, '/readyz', '/health', '/health?serializable=false', '/metrics'];
  for (const address of [plain, metricsListen]) {
    const statuses = await Promise.all(paths.map((path) => statusOf(address, path)));
    t.same(statuses, [200, 200, 200, 503, 503, 503, 503]);
  }
  await startMember(t, second);
  await (await starting).replica.kv.currentRevision();
  await t.resolves(Promise.all(reads));
  t.equal(await statusOf(metricsListen, '/metrics'), 200);
});
