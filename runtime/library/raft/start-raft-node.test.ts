/** `startRaftNode` on real files and sockets. Its logic is tested in `raft/embedded`. */
import assert from 'node:assert';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { format } from 'node:util';
import t, { type Test } from 'tap';
import { WebSocket } from 'ws';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { createAuthority, issueCertificate } from '../../../base/node';
import { AS_ROOT, relayAsStranger } from '../../../base/node/network/same-user/test-support';
import { nullLogger } from '../../../base/ports/logger';
import { RELEASE_NUMBER } from '../../../base/releases';
import { encodeHello, PROTOCOL_VERSIONS } from '../../../raft/transport/codec';
import { memberIdOf } from '../../../setup/data-dir/data-directory';
import {
  createNetwork,
  startRaftNode,
  toMemberId,
  type StartRaftNodeOptions,
} from '../../raft-entry';

type Options = StartRaftNodeOptions<number, number, number>;

async function setUp(t: Test, ids: readonly string[]) {
  const root = mkdtempSync(join(tmpdir(), 'keelson-raft-'));
  const stops: (() => Promise<void>)[] = [];
  t.teardown(async () => {
    await Promise.all(stops.map((stop) => stop()));
    rmSync(root, { recursive: true, force: true });
  });
  const members: Record<string, string> = {};
  for (const id of ids) {
    members[id] = await reserveAddress();
  }
  const start = async (id: string, extra: object = {}) => {
    let count = 0;
    const node = await startRaftNode({
      id,
      members,
      directory: join(root, id),
      bootstrap: true,
      apply: (n) => (count += n),
      snapshot: () => count,
      restore: (saved) => (count = saved),
      ...(extra as Partial<Options>),
    } satisfies Options);
    stops.push(() => node.stop());
    return Object.assign(node, { count: () => node.read(() => count) });
  };
  return { root, members, start };
}

async function issuer() {
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'test', ...validity });
  return async (...dnsNames: string[]) => {
    const { certificate, key } = await issueCertificate(ca, {
      ...validity,
      commonName: 'member',
      organizations: [],
      dnsNames,
      ipAddresses: [],
      usages: ['server', 'client'],
    });
    return { ca: ca.certificate, cert: Buffer.from(certificate), key };
  };
}

t.test('a stop after the directory is deleted warns once', async (t) => {
  const { root, start } = await setUp(t, ['a']);
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const node = await start('a', { logger, profile: 'up' });
  await node.propose(1);
  rmSync(join(root, 'a'), { recursive: true });
  await node.stop();
  t.equal(warnings.filter((each) => each === 'the member has stopped').length, 1);
});

t.test('over TLS, a member joins by snapshot and a foreign CA stays out', async (t) => {
  const { members, start } = await setUp(t, ['a', 'b', 'c']);
  const issue = await issuer();
  const issueForeign = await issuer();
  const a = await start('a', { members: { a: members['a'] }, tls: await issue('a', 'raft') });
  t.equal(await a.propose(5), 5);
  const lines = new Map<string, object>();
  const log = (message: string, fields: object) => lines.set(message, fields);
  const logger = { info: log, warn: log, error: log };
  const b = await start('b', { join: true, logger, tls: await issue('b', 'raft') });
  await a.addMember('b', members['b']!);
  t.equal(await b.propose(2), 7);
  t.equal(await a.count(), 7);
  t.match(lines.get('receiving a snapshot'), { member: /^b$/, peer: /^a$/ });

  const tls = await issueForeign('c', 'raft');
  const c = await start('c', { join: true, tls, requestTimeoutMs: 300 });
  await b.addMember('c', members['c']!, { learner: true });
  await t.rejects(c.count(), { code: 'RAFT_NO_LEADER', message: /waiting to be added/ });
  t.match(b.status().members, [
    { id: 'a', role: 'voter', connectionError: undefined },
    { id: 'b', role: 'voter' },
    { id: 'c', role: 'learner', connectionError: String },
  ]);
  await t.rejects(start('c', { tls: await issue('b') }), /lacks .* DNS:c, DNS:raft/);
  await t.rejects(start('c', { tls: { ...tls, key: (await issue('c')).key } }), /does not belong/);
  await t.rejects(start('c', { tls: { ...tls, ca: 'ca.pem' } }), /"tls.ca" must be the content/);
});

t.test("a removed member's certificate is accepted under no other ID (N6)", async (t) => {
  const { members, start } = await setUp(t, ['a', 'b']);
  const issue = await issuer();
  const address = members['a']!;
  const a = await start('a', { members: { a: address }, tls: await issue('a', 'raft') });
  await start('b', { join: true, tls: await issue('b', 'raft') });
  await a.addMember('b', members['b']!, { learner: true });
  await a.removeMember('b');
  const clusterId = memberIdOf('cluster', 'raft');
  const isGreeted = async (newId: string, ...names: string[]): Promise<boolean> => {
    const hello = encodeHello({
      versionMin: PROTOCOL_VERSIONS.min,
      versionMax: PROTOCOL_VERSIONS.max,
      release: RELEASE_NUMBER,
      clusterId,
      memberId: memberIdOf(clusterId, newId),
      expectedPeerId: memberIdOf(clusterId, 'a'),
      logId: memberIdOf('log', newId),
      incarnation: 1,
      storeSchema: 1001,
      address: members['b']!,
    });
    const network = createNetwork({ tls: await issue(...names, 'raft') });
    return new Promise((resolve) => {
      const link = network.dial(address, 'raft', {
        onOpen: () => void link.send(hello),
        onFrame: () => {
          resolve(true);
          link.close(1000, 'done');
        },
        onClose: () => resolve(false),
      });
    });
  };
  t.notOk(await isGreeted('x', 'b'));
  t.ok(await isGreeted('c', 'c'), 'a member that joined unseen');
  t.ok(await isGreeted('d', 'a', 'b', 'd'), 'with a certificate that all share');
});

t.test('a directory is reopened only if it is whole', async (t) => {
  const { root, start } = await setUp(t, ['a']);
  const directory = join(root, 'a');
  const unusable = (message: RegExp) => ({ code: 'RAFT_DIRECTORY_UNUSABLE', message });
  {
    await using node = await start('a', { snapshotEveryEntries: 4 });
    for (let i = 0; i < 10; i++) await node.propose(1);
    const busy = start('a', { directory: join(root, 'other') });
    await t.rejects(busy, { code: 'NETWORK_ADDRESS_IN_USE' });
  }
  const node = await start('a');
  t.ok(node.status().snapshotIndex > 0);
  t.equal(await node.count(), 10);
  await node.stop();
  t.equal(await node.ended, 'stopped');

  await t.rejects(start('a', { directory: root }), unusable(/needs an empty directory/));
  const path = join(directory, 'snapshot');
  const whole = readFileSync(path);
  writeFileSync(path, Buffer.concat([whole, Buffer.from('0')]));
  await t.rejects(start('a'), unusable(/snapshot is corrupt/));
  rmSync(path);
  await t.rejects(start('a'), /missing.*call removeMember/);
  writeFileSync(path, whole);
  rmSync(join(directory, 'wal'), { recursive: true });
  await t.rejects(start('a'), { code: 'RAFT_LOG_DAMAGED', message: /call removeMember/ });
});

t.test('a state machine that breaks its contract ends the member, and loses nothing', async (t) => {
  const { start } = await setUp(t, ['a']);
  const node = await start('a', { apply: () => Promise.resolve(1) });
  const ended = t.rejects(node.ended, /apply\(\) must be synchronous/);
  await t.rejects(node.propose(3), { code: 'RAFT_OUTCOME_UNKNOWN' });
  await ended;
  t.equal(await (await start('a')).count(), 3);
});

t.test('without a logger, failures reach stderr, and a repeated one only once', async (t) => {
  const printed = t.capture(console, 'error');
  const { start } = await setUp(t, ['a']);
  const apply = (n: number) => (n > 0 ? Promise.resolve(n) : assert.fail('not positive'));
  const node = await start('a', { apply });
  const ended = t.rejects(node.ended);
  for (const n of [0, 0, 1]) await t.rejects(node.propose(n));
  await ended;
  const lines = printed.args().map((args) => format(...(args as unknown[])));
  t.equal(lines.filter((line) => /member=a index=\d.*not positive/.test(line)).length, 1);
  t.match(lines.at(-1), /ERROR keelson\/raft: .*must be synchronous/);
});

t.test('propose takes a signal, and can be passed to map', async (t) => {
  const node = await (await setUp(t, ['a'])).start('a');
  await t.rejects(node.propose(9, { signal: AbortSignal.abort() }), { name: 'AbortError' });
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it uses no `this`
  await Promise.all([1, 2].map(node.propose));
  for (const [extra, message] of [
    [null, /expected an object of options/],
    [{ signal: null }, /"signal" must be an AbortSignal/],
    [{ timeoutMs: 1 }, /unknown option "timeoutMs"/],
  ] as const) {
    await t.rejects(node.propose(1, extra as never), { name: 'TypeError', message });
  }
  t.equal(await node.count(), 3);
});

t.test('a web page cannot connect as a peer or as a client', async (t) => {
  const listener = await createNetwork().listen('127.0.0.1:0', () => ({
    onFrame: () => undefined,
    onClose: () => undefined,
  }));
  t.teardown(() => listener.close());
  for (const protocol of ['keelson-raft.v1', 'keelson-kv.v1']) {
    const open = (options: object) =>
      once(new WebSocket(`ws://${listener.address}`, protocol, options), 'open');
    await t.resolves(open({}));
    await t.rejects(open({ origin: 'https://page.invalid' }), /response: 403/);
  }
});

t.test('a wrong option or argument is a TypeError that names it', async (t) => {
  const { members, start } = await setUp(t, ['a']);
  const wrong = (message: RegExp) => ({ name: 'TypeError', message });
  for (const [extra, message] of [
    [{ dir: 'x' }, /unknown option "dir"/],
    [{ id: 1 }, /"id" must be a name/],
    [{ id: 'b' }, /must include the id "b"/],
    [{ members: ['127.0.0.1:1'] }, /"members" must be an object/],
    [{ members: { a: 7001 } }, /"members.a" must be "host:port"/],
    [{ members: { ...members, b: members['a'] } }, /different address/],
    [{ members: { ...members, b: 'b.invalid:7001' } }, /not a loopback address/],
    [{ listen: '0.0.0.0:7001' }, /not a loopback address/],
    [{ insecurePlaintext: 'false' }, /"insecurePlaintext" must be true or false/],
    [{ join: true }, /must name a member to join/],
    [{ apply: async () => Promise.resolve() }, /"apply" must be a synchronous function/],
    [{ restore: undefined }, /"restore" must be/],
    [{ snapshot: () => new WeakMap() }, /snapshot\(\) is an instance of a class: WeakMap/],
    [{ snapshot: () => undefined }, /snapshot\(\) is undefined/],
    [{ passIndex: true }, /unknown option "passIndex"/],
    [{ requestTimeoutMs: '5' }, /"requestTimeoutMs" must be/],
  ] as const) {
    await t.rejects(start('a', extra), wrong(message));
  }
  const node = await start('a');
  await t.rejects(node.propose(NaN), wrong(/command is NaN/));
  await t.rejects(node.propose(Buffer.alloc(3 << 20) as never), { name: 'RangeError' });
  await t.rejects(node.read(undefined as never), wrong(/"query" must be a function/));
  await t.rejects(node.addMember('b', 'b.invalid:7001'), wrong(/not a loopback address/));
  await t.rejects(node.removeMember(1 as never), wrong(/"id" must be/));
  await t.rejects(node.transferLeadership(1 as never), wrong(/"id" must be/));
  t.equal(await node.count(), 0);
  t.throws(() => createNetwork({ tsl: {} } as never), wrong(/unknown option "tsl"/));
  t.throws(() => toMemberId('a'), wrong(/16 lower-case hex digits/));
});

t.test('apply gets the index of the entry', async (t) => {
  const { start } = await setUp(t, ['a']);
  const node = await start('a', { apply: (_: number, index: number) => index });
  const before = await node.read(() => node.status().appliedIndex);
  const index = await node.propose(0);
  t.ok(index > before && index <= node.status().appliedIndex);
});

t.test('a node admits another user only with insecurePlaintext', AS_ROOT, async (t) => {
  const { members, start } = await setUp(t, ['a']);
  const relay = await relayAsStranger(t, members['a']!);
  const insecure = { insecurePlaintext: true };
  const dial = () =>
    new Promise<string>((resolve) => {
      const link = createNetwork(insecure).dial(relay, 'raft', {
        onOpen: () => link.send(Buffer.from('no hello')),
        onFrame: () => undefined,
        onClose: ({ message }) => resolve(message),
      });
    });
  const guarded = await start('a', { logger: nullLogger });
  t.match(await dial(), /only uid 0, not uid 4321: .*"insecurePlaintext"/);
  await guarded.stop();
  await start('a', { ...insecure, bootstrap: false, logger: nullLogger });
  t.match(await dial(), /checksum/, 'the frame gets as far as the handshake');
});
