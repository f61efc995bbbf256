/**
 * The transport over the simulated network: the handshake (N2, R66), what a slow link drops (N5),
 * and links that close (N9).
 */
import t from 'tap';
import { RELEASE_NUMBER } from '../../base/releases';
import { nullLogger } from '../../base/ports/logger';
import { observeMarks } from '../../base/mark';
import { SimNetwork, Simulator, type SimProcess } from '../../base/test-support/simulator';
import type { Index, MemberId, Message, Term } from '../core';
import { RAFT_LIMITS } from '../limits';
import type { WalIdentity } from '../wal';
import { encodeBatch, encodeHello, messageBytes } from './codec';
import { CLOSE_CODES } from './hello';
import { OutboundQueue } from './outbound-queue';
import { PeerTransport, type PeerTransportOptions } from './peer-transport';

const A = 'ffffffffffffffff' as MemberId;
const B = '8000000000000001' as MemberId;

t.test('a full queue drops appends first, the newest first, heartbeats last (N5)', (t) => {
  const append = (n: number): Message => ({
    kind: 'appendEntries',
    from: A,
    to: B,
    term: 1 as Term,
    prevIndex: n as Index,
    prevTerm: 1 as Term,
    entries: [
      { index: (n + 1) as Index, term: 1 as Term, kind: 'normal', data: new Uint8Array(50) },
    ],
    commitIndex: 0 as Index,
  });
  const heartbeat: Message = {
    kind: 'heartbeat',
    from: A,
    to: B,
    term: 1 as Term,
    commitIndex: 0 as Index,
    readBatch: 0,
  };
  const queue = new OutboundQueue({ bytesMax: 4 * messageBytes(append(1)), messagesMax: 5 });
  const dropped = [append(1), append(2), append(3), append(4), heartbeat].map((m) => queue.push(m));
  t.same(dropped, [0, 0, 0, 0, 1], 'at the limit nothing, one beyond an append');
  t.same(
    queue.take(Infinity, 10).map((m) => (m.kind === 'appendEntries' ? m.prevIndex : m.kind)),
    ['heartbeat', 1, 2, 3],
  );
  for (let i = 0; i < 5; i++) t.equal(queue.push(heartbeat), 0);
  t.equal(queue.push(append(9)), 1, 'the append that came last goes');
  t.equal(queue.push(heartbeat), 1);
  t.equal(queue.length, 5);
  t.end();
});

interface Node {
  readonly transport: PeerTransport;
  readonly process: SimProcess;
  readonly received: Message[];
  readonly unreachable: MemberId[];
}

class Net {
  readonly simulator: Simulator;
  readonly network: SimNetwork;

  constructor(seed: string) {
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
  }

  async start(
    id: MemberId,
    peer: MemberId,
    identity: Partial<WalIdentity> = {},
    {
      onFirstContact: contacts,
      ...options
    }: Partial<Omit<PeerTransportOptions, 'identity'>> & { onFirstContact?: unknown[] } = {},
  ): Promise<Node> {
    const process = this.simulator.process(id);
    const received: Message[] = [];
    const unreachable: MemberId[] = [];
    const transport = new PeerTransport({
      network: this.network.of(process),
      listenAddress: `${id}:1`,
      identity: {
        clusterId: '00000000000000c1',
        memberId: id,
        logId: '0000000000000001',
        incarnation: 1,
        ...identity,
      },
      peers: [{ id: peer, address: `${peer}:1`, name: peer }],
      isMutuallyAuthenticated: false,
      storeSchema: 1,
      reconnectMaxMs: 200,
      clock: process.clock,
      random: this.simulator.random.fork(id),
      logger: nullLogger,
      ...options,
    });
    await transport.start({
      receive: (messages) => received.push(...messages),
      reportUnreachable: (each) => unreachable.push(each),
      onFirstContact: (...seen) => contacts?.push(seen),
    });
    return { transport, process, received, unreachable };
  }

  isConnected(node: Node): boolean {
    return node.transport.peers()[0]!.isConnected;
  }
}

function beat(from: MemberId, to: MemberId, readBatch = 0): Message {
  return { kind: 'heartbeat', from, to, term: 1 as Term, commitIndex: 0 as Index, readBatch };
}

t.test('members connect both ways and reconnect after a restart (N3, N8, N9)', async (t) => {
  const net = new Net('connect');
  const a = await net.start(A, B);
  a.transport.send([beat(A, B)]);
  await net.simulator.runFor(1);
  t.same(a.unreachable, [], 'a lost heartbeat is no news');
  let b = await net.start(B, A);
  await net.simulator.runUntil('both send', () => net.isConnected(a) && net.isConnected(b), 2_000);
  a.transport.send([beat(A, B, 7), beat(A, B, 8)]);
  b.transport.send([beat(B, A, 9)]);
  await net.simulator.runUntil(
    'both received',
    () => b.received.length === 2 && a.received.length === 1,
  );
  b.process.kill();
  await net.simulator.runUntil('a notices', () => !net.isConnected(a), 5_000);
  t.same(a.unreachable, [B]);
  b = await net.start(B, A, { incarnation: 2 });
  await net.simulator.runUntil(
    'both send again',
    () => net.isConnected(a) && net.isConnected(b),
    1_000,
  );
  a.transport.send([beat(A, B, 10)]);
  await net.simulator.runUntil('it arrives', () => b.received.length === 1);
  await net.simulator.runUntilSettled(a.transport.close());
  await net.simulator.runUntilSettled(a.transport.close());
});

t.test('application data reaches only the application, or is dropped (N10)', async (t) => {
  const net = new Net('application');
  const heard: unknown[] = [];
  const onApplication = (from: MemberId, data: Uint8Array): unknown => heard.push([from, ...data]);
  const a = await net.start(A, B);
  a.transport.sendApplication(Uint8Array.of(1));
  const b = await net.start(B, A, {}, { onApplication });
  await net.simulator.runUntil('both send', () => net.isConnected(a) && net.isConnected(b), 2_000);
  a.transport.sendApplication(Uint8Array.of(2));
  a.transport.sendApplication(Uint8Array.of(3), B);
  a.transport.send([beat(A, B, 7)]);
  b.transport.sendApplication(Uint8Array.of(4));
  await net.simulator.runUntil('the heartbeat came', () => b.received.length === 1);
  t.same(heard, [
    [A, 2],
    [A, 3],
  ]);
  await net.simulator.runFor(100);
  t.same(a.received, [], 'who does not listen hears nothing');
  t.ok(net.isConnected(b), 'and keeps the link');
});

t.test('urgent application data passes queued messages (N10)', async (t) => {
  const net = new Net('urgent');
  const heard: number[] = [];
  const a = await net.start(A, B);
  await net.start(B, A, {}, { onApplication: (_from, data) => heard.push(...data) });
  await net.simulator.runUntil('it is connected', () => net.isConnected(a), 2_000);
  net.network.full(A, B);
  a.transport.send([beat(A, B, 7)]);
  a.transport.sendApplication(Uint8Array.of(1), B);
  a.transport.sendApplication(Uint8Array.of(2), B, { isUrgent: true });
  net.network.heal();
  await net.simulator.runFor(100);
  t.strictSame(heard, [2]);
});

t.test(
  'a wrong cluster, member, log, incarnation or schema is rejected (N1, N2, R66)',
  async (t) => {
    const cases: [string, Partial<WalIdentity>, object, string][] = [
      ['another cluster', { clusterId: '00000000000000c2' }, {}, 'cluster ID mismatch'],
      ['another schema', {}, { storeSchema: 2 }, 'store version mismatch'],
      ['no certificate', {}, { isMutuallyAuthenticated: true }, 'certificate is not valid'],
      ['another member at the address', { memberId: '0000000000000bad' }, {}, 'wrong recipient'],
    ];
    for (const [name, identity, options, reason] of cases) {
      const net = new Net(name);
      const a = await net.start(A, B);
      const b = await net.start(B, A, identity, options);
      await net.simulator.runFor(3_000);
      t.notOk(net.isConnected(a) && net.isConnected(b), name);
      const reasons = [a, b].map((node) => node.transport.peers()[0]!.reason).join();
      t.match(reasons, reason, `${name}: ${reasons}`);
      a.transport.send([beat(A, B)]);
      await net.simulator.runFor(100);
      t.same(b.received, []);
    }
    for (const identity of [{ logId: '0000000000000002' }, { incarnation: 1 }]) {
      const net = new Net('wiped');
      const a = await net.start(A, B);
      let b = await net.start(B, A, { incarnation: 2 });
      await net.simulator.runUntil('connected', () => net.isConnected(a));
      b.process.kill();
      await net.simulator.runFor(100);
      b = await net.start(B, A, { incarnation: 2, ...identity });
      await net.simulator.runFor(3_000);
      t.notOk(net.isConnected(a), 'a wiped or rolled back member stays outside');
    }
  },
);

t.test(
  'a clogged link queues within its limit, and drains when it is free (N5, R34)',
  async (t) => {
    const net = new Net('clog');
    const a = await net.start(A, B);
    const b = await net.start(B, A);
    await net.simulator.runUntil(
      'connected',
      () => net.isConnected(a) && net.isConnected(b),
      2_000,
    );
    const marks = new Set<string>();
    const before = observeMarks((name) => marks.add(name));
    net.network.clog(A, B);
    const data = new Uint8Array(2 * 1024 * 1024);
    const append = (n: number): Message => ({
      kind: 'appendEntries',
      from: A,
      to: B,
      term: 1 as Term,
      prevIndex: n as Index,
      prevTerm: 1 as Term,
      entries: [{ index: (n + 1) as Index, term: 1 as Term, kind: 'normal', data }],
      commitIndex: 0 as Index,
    });
    for (let n = 0; n < 30; n++) a.transport.send([append(n)]);
    a.transport.send([beat(A, B, 5)]);
    await net.simulator.runFor(10);
    const [status] = a.transport.peers();
    t.ok(status!.queuedBytes <= RAFT_LIMITS.peerQueueBytesMax + 2 * data.length);
    t.ok(status!.droppedMessages > 5);
    t.ok(a.unreachable.includes(B));
    net.network.heal();
    await net.simulator.runUntil('the queue drains', () => b.received.length > 10);
    const overtaken = b.received.findIndex((m) => m.kind === 'heartbeat');
    t.ok(overtaken === 1 || overtaken === 2, 'the heartbeat waits only for what the link has');
    const indexes = b.received.flatMap((m) => (m.kind === 'appendEntries' ? [m.prevIndex] : []));
    t.same(
      indexes,
      Array.from({ length: indexes.length }, (_, i) => i),
      'the oldest, in order',
    );
    observeMarks(before);
    t.ok(marks.has('newest append dropped from queue'));
  },
);

t.test('a malformed or misrouted frame closes only its link (R93, N6)', async (t) => {
  const net = new Net('garbage');
  const a = await net.start(A, B);
  const intruder = net.simulator.process('intruder');
  const closes: number[] = [];
  const knock = (frames: Uint8Array[]): void => {
    const link = net.network.of(intruder).dial(`${A}:1`, 'raft', {
      onOpen: () => {
        for (const frame of frames) link.send(frame);
      },
      onFrame: () => undefined,
      onClose: ({ code }) => closes.push(code),
    });
  };
  const hello = {
    versionMin: 1,
    versionMax: 1,
    release: RELEASE_NUMBER,
    clusterId: '00000000000000c1',
    memberId: B,
    logId: A,
    address: '',
    expectedPeerId: A,
    incarnation: 1,
    storeSchema: 1,
  };
  const good = encodeHello(hello);
  const knocks: [string, Uint8Array[], number][] = [
    ['garbage', [new Uint8Array([1, 2, 3])], CLOSE_CODES.frameInvalid],
    ['a batch first', [encodeBatch([beat(B, A)])], CLOSE_CODES.frameInvalid],
    ['hello twice', [good, good], CLOSE_CODES.frameInvalid],
    ['nothing', [], CLOSE_CODES.helloTimeout],
    ['for another member', [encodeHello({ ...hello, expectedPeerId: B })], CLOSE_CODES.otherMember],
    [
      'another version',
      [encodeHello({ ...hello, versionMin: 2, versionMax: 3 })],
      CLOSE_CODES.version,
    ],
  ];
  for (const [name, frames, code] of knocks) {
    const before = closes.length;
    knock(frames);
    await net.simulator.runUntil(`${name} is refused`, () => closes.length > before, 20_000);
    t.equal(closes.at(-1), code, name);
  }
  t.same(a.received, []);
});

t.test(
  'a removed member is notified; a wiped one or an old copy is rejected (R56, R66)',
  async (t) => {
    const net = new Net('removed');
    const told: string[] = [];
    const contacts: unknown[] = [];
    const a = await net.start(A, B, {}, { isRemovedMember: (id: MemberId) => id === B, peers: [] });
    await net.start(B, A, {}, { onDismissed: (message: string) => told.push(message) });
    await net.simulator.runUntil('it is told', () => told.length > 0, 5_000);
    t.match(told[0], /8000000000000001 was removed from the cluster/);
    t.same(a.transport.peers(), []);

    const other = new Net('known');
    const known = { id: B, address: `${B}:1`, name: B, logId: '0000000000000001', incarnation: 3 };
    const host = await other.start(A, B, {}, { peers: [known], onFirstContact: contacts });
    const wiped = await other.start(B, A, { logId: '0000000000000002', incarnation: 9 });
    await other.simulator.runFor(2_000);
    t.notOk(other.isConnected(host), 'another log than the table says');
    await wiped.transport.close();
    const copy = await other.start(B, A, { incarnation: 2 });
    await other.simulator.runFor(2_000);
    t.notOk(other.isConnected(host), 'fewer starts than the table says');
    t.same(contacts, []);
    await copy.transport.close();
    await other.start(B, A, { incarnation: 4 });
    await other.simulator.runUntil('it is heard', () => other.isConnected(host), 5_000);
    t.same(contacts, [[B, '0000000000000001', 4]], 'a later start is told, for the table');
  },
);

t.test('peers follow the member table, and newcomers are admitted (N6, N9)', async (t) => {
  const net = new Net('table');
  const removed = new Set<MemberId>();
  const contacts: unknown[] = [];
  const isRemovedMember = (id: MemberId): boolean => removed.has(id);
  const atA = { peers: [], isRemovedMember, onFirstContact: contacts };
  const a = await net.start(A, B, {}, atA);
  const b = await net.start(B, A);
  await net.simulator.runUntil('a newcomer is dialled', () => net.isConnected(b), 2_000);
  await net.simulator.runUntil('and dials', () => net.isConnected(a), 2_000);
  b.transport.send([beat(B, A, 1)]);
  await net.simulator.runUntil('it is heard', () => a.received.length === 1);
  a.transport.setPeers([]);
  t.equal(a.transport.peers().length, 1, 'a table without it may only be behind');
  t.same(contacts, []);

  const named = { id: B, address: `${B}:1`, name: B };
  a.transport.setPeers([named, { id: A, address: `${A}:1`, name: A }]);
  t.equal(a.transport.peers().length, 1, 'this member itself is passed over');
  await net.simulator.runUntil('again', () => net.isConnected(a) && net.isConnected(b), 2_000);
  t.same(contacts, [[B, '0000000000000001', 1]], 'now the table is told (R66)');
  a.transport.setPeers([{ ...named, logId: '0000000000000001' }]);
  t.ok(net.isConnected(a), 'what says nothing new ends no link');

  a.transport.setPeers([{ ...named, address: 'elsewhere:1' }]);
  b.transport.send([beat(B, A, 2)]);
  await net.simulator.runFor(1);
  t.equal(a.received.length, 1, 'frames of the link before are dropped');
  a.transport.setPeers([named]);
  await net.simulator.runUntil('back', () => net.isConnected(a) && net.isConnected(b), 2_000);
  removed.add(B);
  a.transport.setPeers([]);
  await net.simulator.runFor(1_000);
  t.same(a.transport.peers(), []);
  t.notOk(net.isConnected(b));
});

t.test('a peer cannot send in the name of another member (R93)', async (t) => {
  const net = new Net('misrouted');
  const a = await net.start(A, B);
  const b = await net.start(B, A);
  await net.simulator.runUntil('connected', () => net.isConnected(a) && net.isConnected(b));
  b.transport.send([beat('00000000000000cc' as MemberId, A)]);
  await net.simulator.runUntil('the link closes', () => !net.isConnected(b));
  t.strictSame(a.received, []);
});
