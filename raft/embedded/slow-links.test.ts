/**
 * Goal: a peer is alive while its bytes arrive (N8). Method: links of 100 kB/s, which carry frames
 * in pieces, and confirm them with receipts as a WebSocket link does.
 */
import t from 'tap';
import { concatBytes } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import type { Link, LinkHandler, Network } from '../../base/ports/network';
import { EmbeddedCluster } from '../test-support/embedded-cluster';

const BYTES_PER_MS = 100;
const PIECE_BYTES = 10_000;
const KINDS = { part: 0, last: 1, receipt: 2 };
const LARGE = 'x'.repeat(1_000_000);
/** The clocks of the members that send only receipts. */
const muted = new Set<Clock>();

/** Returns the slow end of `inner`, and the handler for `inner` that feeds `handler`. */
function slowEnd(clock: Clock, inner: () => Link, handler: () => LinkHandler | undefined) {
  const parts: Uint8Array[] = [];
  let freeAtMs = 0;
  const send = (kind: number, bytes: Uint8Array): void => {
    const piece = concatBytes(Uint8Array.of(kind), bytes);
    freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + piece.length / BYTES_PER_MS;
    clock.after(freeAtMs - clock.monotonicMs(), () => inner().send(piece));
  };
  const link = {
    peerNames: [],
    bufferedBytes: 0,
    receivedBytes: 0,
    close: (code: number, message: string) => inner().close(code, message),
    send: (frame: Uint8Array) => {
      if (muted.has(clock)) return true;
      for (let at = 0; at < frame.length; at += PIECE_BYTES) {
        const end = at + PIECE_BYTES;
        send(end < frame.length ? KINDS.part : KINDS.last, frame.subarray(at, end));
      }
      return true;
    },
  };
  const feed: LinkHandler = {
    onOpen: () => handler()?.onOpen?.(),
    onClose: (reason) => handler()?.onClose(reason),
    onFrame: (piece) => {
      link.receivedBytes += piece.length;
      parts.push(Uint8Array.from(piece.subarray(1)));
      if (piece[0] === KINDS.part) send(KINDS.receipt, new Uint8Array());
      if (piece[0] === KINDS.last) handler()?.onFrame(concatBytes(...parts.splice(0)));
    },
  };
  return { link: link as unknown as Link, feed };
}

function slowNetwork(network: Network, clock: Clock): Network {
  return {
    listen: (address, accept) =>
      network.listen(address, (inner, protocol) => {
        const { link, feed } = slowEnd(
          clock,
          () => inner,
          () => handler,
        );
        const handler = accept(link, protocol);
        return handler && feed;
      }),
    dial: (address, protocol, handler) => {
      const { link, feed } = slowEnd(
        clock,
        () => inner,
        () => handler,
      );
      const inner: Link = network.dial(address, protocol, feed);
      return link;
    },
  };
}

async function slowCluster(seed: string): Promise<EmbeddedCluster> {
  const cluster = new EmbeddedCluster(seed);
  cluster.wrapNetwork = slowNetwork;
  for (const name of cluster.founders) await cluster.start(name, { requestTimeoutMs: 30_000 });
  await cluster.fill(1);
  await cluster.simulator.runFor(3_000);
  return cluster;
}

for (const [place, role] of ['the leader', 'a follower'].entries()) {
  t.test(`N8 a large command through ${role} costs no election`, async (t) => {
    const cluster = await slowCluster(role);
    const member = cluster.at(cluster.roles()[place]!);
    const changes: unknown[] = [];
    for (const life of cluster.lives.values()) life.member.onLeaderChange((to) => changes.push(to));
    t.equal(await cluster.run(member.propose(LARGE)), 2);
    t.same(changes, []);
  });
}

t.test('N8 receipts keep no follower loyal to a leader that is silent', async (t) => {
  const cluster = await slowCluster('receipts');
  const [leader, ...others] = cluster.roles();
  for (const name of others)
    cluster
      .at(name)
      .propose(LARGE)
      .catch(() => undefined);
  await cluster.simulator.runFor(1_000);
  const campaigns: unknown[] = [];
  for (const name of others) cluster.at(name).onLeaderChange((to) => campaigns.push(to));
  muted.add(cluster.life(leader).process.clock);
  await cluster.simulator.runFor(2_000);
  t.ok(campaigns.length > 0);
});

t.test('N8 a frame that has stopped keeps no leader in office', async (t) => {
  const cluster = await slowCluster('stopped');
  const [leader, ...others] = cluster.roles();
  cluster
    .at(leader)
    .propose(LARGE)
    .catch(() => undefined);
  await cluster.simulator.runFor(2_000);
  for (const name of others) cluster.network.clog(leader, name);
  await cluster.simulator.runFor(2_000);
  t.notOk(cluster.at(leader).status().isLeader);
  t.ok(others.some((name) => cluster.at(name).status().isLeader));
});
