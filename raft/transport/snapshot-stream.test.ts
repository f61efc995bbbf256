/**
 * Snapshot streams over the simulated network: loss, broken links, damage, slow receivers and peers
 * that disappear (N7, N11; R45, R46, R93).
 */
import t from 'tap';
import { copyBytes } from '../../base/encoding/bytes';
import { observeMarks } from '../../base/mark';
import type { Link } from '../../base/ports/network';
import { SeededRandom } from '../../base/ports/random';
import type { Term } from '../core';
import { A, B, CHUNK, meta, Net } from '../test-support/snapshot-net';
import { decodeHello, encodeHello } from './codec';
import { decodeSnapshotFrame, encodeSnapshotFrame, type SnapshotFrame } from './snapshot-codec';

function equal(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

t.test('a snapshot arrives intact, with few chunks in flight (N7, N11)', async (t) => {
  const net = new Net('plain');
  const { a, b } = await net.start();
  const bytes = new SeededRandom('state').bytes(5_000);
  const snapshot = net.snapshot(bytes);
  b.writeMs = 20;
  const result = net.send(a, snapshot);
  await net.simulator.runFor(200);
  t.ok(b.kept[0]!.pieces.length > 2 && b.kept[0]!.pieces.length < 15);
  t.ok(snapshot.reads <= b.kept[0]!.pieces.length + 5, 'a slow receiver slows the reading');
  t.same(await net.simulator.runUntilSettled(result), { kind: 'delivered' });
  t.ok(equal(b.bytes(), bytes));
  t.equal(b.kept[0]!.state, 'finished');
  t.equal(b.unwrittenMax, 1, 'writes come one at a time');
  t.match(b.complete, [{ from: A, term: 5, id: snapshot.id, meta: meta(10), header: [7] }]);
  t.equal(net.sent, 50, 'each chunk left once');
  const none = net.snapshot(new Uint8Array(0), 11);
  t.same(await net.simulator.runUntilSettled(net.send(a, none)), { kind: 'delivered' });
  t.equal(b.complete.length, 2, 'an empty one is one too');
});

t.test('no chunk is sent for an unwanted snapshot', async (t) => {
  const net = new Net('verdict');
  const { a, b } = await net.start();
  b.verdict = { kind: 'unneeded' };
  const unneeded = net.send(a, net.snapshot(new Uint8Array(500)));
  t.same(await net.simulator.runUntilSettled(unneeded), { kind: 'delivered' });
  b.verdict = { kind: 'refused', reason: 'the term is 9' };
  const refused = net.send(a, net.snapshot(new Uint8Array(500)));
  t.match(await net.simulator.runUntilSettled(refused), { kind: 'failed', reason: /term is 9/ });
  t.equal(b.kept.length, 0);
  t.equal(net.sent, 0);
  b.verdict = { kind: 'wanted' };
  b.writeFailure = new Error('the disk is full');
  const failed = net.send(a, net.snapshot(new Uint8Array(500)));
  t.match(await net.simulator.runUntilSettled(failed), { kind: 'failed', reason: /disk is full/ });
  t.equal(b.kept[0]!.state, 'aborted');
});

t.test('a rejected snapshot is blamed, and not taken for a lost one (S74)', async (t) => {
  for (const isLinkLost of [false, true]) {
    const net = new Net('rejected');
    const { a, b } = await net.start();
    Object.assign(net.network.conditions, { delayMinMs: 5, delayMaxMs: 5 });
    b.abortMs = 300;
    const result = net.send(a, net.snapshot(new Uint8Array(50_000)));
    await net.simulator.runFor(200);
    b.writeFailure = new Error('bad block');
    while (b.failed.length === 0 && net.simulator.nowMs < 300) await net.simulator.runFor(0.1);
    if (isLinkLost) net.link?.close(4_999, 'it broke');
    const ended = await net.simulator.runUntilSettled(result);
    t.match(ended, { kind: 'failed', reason: /bad block/, blamesSnapshot: true });
    t.same(b.failed, ['Error: bad block']);
    b.writeFailure = undefined;
    const next = net.send(a, net.snapshot(new Uint8Array(500), 11));
    t.same(await net.simulator.runUntilSettled(next), { kind: 'delivered' });
    t.equal(b.openMax, 1, 'the next begins after the deletion');
  }
});

t.test('a stream resumes after lost frames and broken links (N11, R45)', async (t) => {
  const resumes: string[] = [];
  const before = observeMarks((name) => resumes.push(name));
  for (let seed = 0; seed < 20; seed++) {
    const net = new Net(`loss ${seed}`);
    const { a, b } = await net.start();
    const bytes = new SeededRandom(`state ${seed}`).bytes(3_000);
    const snapshot = net.snapshot(bytes);
    const result = net.send(a, snapshot);
    net.network.conditions.dropRate = 0.05;
    for (let i = 0; i < 4; i++) {
      await net.simulator.runFor(5);
      if (seed % 2 === 0) net.link?.close(4_999, 'it broke');
      net.network.partition([A], [B]);
      await net.simulator.runFor(seed % 3 === 0 ? 600 : 30);
      net.network.heal();
    }
    net.network.conditions.dropRate = seed % 2 === 0 ? 0.02 : 0;
    const ended = await net.simulator.runUntilSettled(result);
    if (ended.kind !== 'delivered') t.fail(`seed ${seed}: ${ended.reason}`);
    if (!equal(b.bytes(), bytes)) t.fail(`seed ${seed}: the bytes differ`);
    if (b.kept.length !== 1 || b.complete.length !== 1) t.fail(`seed ${seed}: begun anew`);
    if (snapshot.reads !== 31) t.fail(`seed ${seed}: read ${snapshot.reads} times`);
  }
  observeMarks(before);
  const count = resumes.filter((name) => name === 'chunk stream resumed').length;
  t.ok(count >= 20, `${count} resumed`);
});

t.test('damage closes the link, and the stream resumes on the next (R93)', async (t) => {
  const net = new Net('damage');
  const { a, b } = await net.start();
  const random = new SeededRandom('bits');
  let damaged = 0;
  net.meddle = (frame) => {
    if (damaged >= 25 || random.below(4) > 0) return frame;
    damaged += 1;
    const copy = copyBytes(frame);
    copy[random.below(copy.length)]! ^= 1 << random.below(8);
    return copy;
  };
  const bytes = random.bytes(4_000);
  const ended = await net.simulator.runUntilSettled(net.send(a, net.snapshot(bytes)));
  t.same(ended, { kind: 'delivered' });
  t.ok(equal(b.bytes(), bytes));
  t.equal(damaged, 25);
  t.equal(b.complete.length, 1);
});

t.test(
  'a source that violates the protocol fails without harming the receiver (R93)',
  async (t) => {
    const rules: readonly [string, (frame: SnapshotFrame) => SnapshotFrame][] = [
      ['gap', (f) => (f.kind === 'chunk' ? { ...f, sequence: f.sequence + 1 } : f)],
      ['hash', (f) => (f.kind === 'chunk' ? { ...f, hash: f.hash ^ 1 } : f)],
      ['count', (f) => (f.kind === 'trailer' ? { ...f, chunkCount: f.chunkCount + 1 } : f)],
      ['cluster', (f) => (f.kind === 'header' ? { ...f, clusterId: A } : f)],
      ['empty', (f) => (f.kind === 'chunk' ? { ...f, payload: new Uint8Array(0) } : f)],
      ['large', (f) => (f.kind === 'chunk' ? { ...f, payload: new Uint8Array(CHUNK + 1) } : f)],
      ['kind', (f) => (f.kind === 'chunk' ? { kind: 'ack', nextSequence: 0 } : f)],
    ];
    for (const [name, breakRule] of rules) {
      const net = new Net(name);
      const { a, b } = await net.start();
      let frames = 0;
      const seen = new Set<Link>();
      net.meddle = (frame, link) => {
        // The first frame of a link is the hello.
        if (!seen.has(link)) {
          seen.add(link);
          return frame;
        }
        frames += 1;
        return encodeSnapshotFrame(breakRule(decodeSnapshotFrame(frame)));
      };
      const result = net.send(a, net.snapshot(new Uint8Array(1_000).fill(1)));
      const ended = await net.simulator.runUntilSettled(result);
      t.match(ended, { kind: 'failed' }, name);
      t.ok(frames > 3, `${name}: it tried for a while`);
      await net.simulator.runFor(6_000);
      t.equal(b.complete.length, 0);
      t.ok(b.kept.every(({ state }) => state === 'aborted'));
      net.meddle = (frame) => frame;
      const good = net.send(a, net.snapshot(new Uint8Array(300), 20));
      t.same(
        await net.simulator.runUntilSettled(good),
        { kind: 'delivered' },
        `${name}: then well`,
      );
    }
  },
);

t.test('a newer snapshot replaces a half-received one: never two sinks (R46)', async (t) => {
  const net = new Net('newer');
  const { a, b } = await net.start();
  b.writeMs = 30;
  const first = net.send(a, net.snapshot(new Uint8Array(2_000), 10));
  await net.simulator.runFor(200);
  const second = net.send(a, net.snapshot(new Uint8Array(1_000), 20));
  t.same(await net.simulator.runUntilSettled(second), { kind: 'delivered' });
  b.verdict = { kind: 'unneeded' };
  t.match(await net.simulator.runUntilSettled(first), { kind: 'delivered' }, 'then unneeded');
  t.same(
    b.kept.map(({ state }) => state),
    ['aborted', 'finished'],
  );
  t.equal(b.openMax, 1);
});

t.test('a stream without progress is given up at both ends (R45, R46)', async (t) => {
  const net = new Net('gone');
  const { a, b } = await net.start();
  b.writeMs = 10;
  const gone = net.send(a, net.snapshot(new Uint8Array(5_000), 10));
  await net.simulator.runFor(100);
  net.network.partition([A], [B]);
  t.match(await net.simulator.runUntilSettled(gone), { kind: 'failed', reason: /timed out/ });
  await net.simulator.runFor(10_000);
  t.same(
    b.kept.map(({ state }) => state),
    ['aborted'],
  );
  net.network.heal();
  const controller = new AbortController();
  const aborted = a.transport.sendSnapshot(
    B,
    5 as Term,
    net.snapshot(new Uint8Array(5_000), 11),
    controller.signal,
  );
  await net.simulator.runFor(100);
  controller.abort();
  t.match(await net.simulator.runUntilSettled(aborted), { kind: 'failed' });
  const removed = net.send(a, net.snapshot(new Uint8Array(5_000), 12));
  await net.simulator.runFor(100);
  a.transport.setPeers([]);
  t.match(await net.simulator.runUntilSettled(removed), {
    kind: 'failed',
    reason: /no longer a peer/,
  });
  await b.transport.close();
  t.ok(b.kept.every(({ state }) => state === 'aborted'));
  await a.transport.close();
});

t.test('a busy sink does not look like a dead link, and the rate limit holds (N7)', async (t) => {
  const net = new Net('busy');
  net.settings = { bytesPerSecond: 1_000 };
  const { a, b } = await net.start();
  b.writeMs = 1_500;
  const slow = net.send(a, net.snapshot(new Uint8Array(500), 10));
  t.same(await net.simulator.runUntilSettled(slow), { kind: 'delivered' });
  t.equal(net.sent, 5, 'nothing was sent twice');
  b.writeMs = 0.1;
  const beganMs = net.simulator.nowMs;
  const limited = net.send(a, net.snapshot(new Uint8Array(5_000), 11));
  await net.simulator.runUntilSettled(limited);
  const tookMs = net.simulator.nowMs - beganMs;
  t.ok(tookMs > 4_000 && tookMs < 6_000, `${tookMs} ms for 5,000 bytes at 1,000 bytes/s`);
});

t.test('a slow receiver is waited for, and a stuck one is given up (R45)', async (t) => {
  const slowMs = 20_000;
  const stuckMs = 1_000_000;
  for (const [writeMs, finishMs, kind] of [
    [slowMs, slowMs, 'delivered'],
    [stuckMs, 0.1, 'failed'],
    [0.1, stuckMs, 'failed'],
  ] as const) {
    const net = new Net('stuck');
    const { a, b } = await net.start();
    Object.assign(b, { writeMs, finishMs });
    const result = net.send(a, net.snapshot(new Uint8Array(CHUNK)));
    t.match(await net.simulator.runUntilSettled(result), { kind }, `${writeMs}, ${finishMs} ms`);
    if (kind === 'failed') t.ok(net.simulator.nowMs < 26_000, 'after five times `resumeMs`');
  }
});

t.test('a link that breaks while the sink finishes delivers the snapshot once', async (t) => {
  for (const reconnects of ['before the end', 'after the end']) {
    const net = new Net(reconnects);
    const { a, b } = await net.start();
    b.finishMs = 1_000;
    const result = net.send(a, net.snapshot(new Uint8Array(3 * CHUNK)));
    await net.simulator.runUntil('all is written', () => b.bytes().length === 3 * CHUNK);
    await net.simulator.runFor(100);
    net.link!.close(4_999, 'it broke');
    if (reconnects === 'after the end') {
      net.network.partition([A], [B]);
      await net.simulator.runUntil('the sink has finished', () => b.complete.length > 0);
      net.network.heal();
    }
    t.same(await net.simulator.runUntilSettled(result), { kind: 'delivered' }, reconnects);
    t.strictSame([b.kept.length, b.complete.length], [1, 1]);
  }
});

t.test('a stream fails as soon as its receiver has lost the first chunks (R45)', async (t) => {
  const net = new Net('forgotten');
  const { a, b } = await net.start();
  b.writeMs = 10;
  const result = net.send(a, net.snapshot(new Uint8Array(50 * CHUNK)));
  await net.simulator.runUntil('some chunks are written', () => b.bytes().length >= 10 * CHUNK);
  const peers = [A, B].map((id) => ({ id, address: `${id}:1`, name: id }));
  b.transport.setPeers([]);
  b.transport.setPeers(peers);
  t.equal(b.kept[0]!.state, 'aborted', 'the snapshot of a removed peer is discarded');
  const ended = await net.simulator.runUntilSettled(result);
  t.match(ended, { kind: 'failed', reason: /lost its partial snapshot/ });
  t.equal(b.complete.length, 0);
});

t.test('a snapshot link checks the hello as a Raft link does (N2)', async (t) => {
  for (const changes of [
    { memberId: '00000000000000cc' },
    { clusterId: '00000000000000c2' },
    { expectedPeerId: A },
  ]) {
    const net = new Net('stranger');
    const { a, b } = await net.start();
    net.meddle = (hello) => {
      net.meddle = (frame) => frame;
      return encodeHello({ ...decodeHello(hello), ...changes });
    };
    const result = net.send(a, net.snapshot(new Uint8Array(CHUNK)));
    const ended = await net.simulator.runUntilSettled(result);
    t.match(ended, { kind: 'failed', reason: /handshake rejected/ }, JSON.stringify(changes));
    t.equal(b.kept.length, 0);
  }
});
