/** When a peer is reported as disconnected: the test plays the other end of each dial (R14). */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import type { Link, LinkHandler } from '../../base/ports/network';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { Index, Term } from '../core';
import { memberId } from '../test-support';
import { encodeBatch, encodeHello } from './codec';
import { CLOSE_CODES, helloTo, type OwnSide } from './hello';
import { Peer } from './peer';

const OWN = memberId(1);
const OTHER = memberId(2);
const RESET = 1006;

function side(id: string, incarnation: number): OwnSide {
  const identity = { clusterId: '00000000000000c1', memberId: id, logId: id, incarnation };
  return { identity, storeSchema: 1, isMutuallyAuthenticated: false, address: '' };
}

function connected() {
  const clock = new ManualClock();
  const dials: LinkHandler[] = [];
  const seen = { reports: 0, batches: 0 };
  const link: Partial<Link> = { peerNames: [], send: () => true, close: () => undefined };
  const peer = new Peer({
    id: OTHER,
    address: 'other:1',
    name: 'other',
    own: side(OWN, 1),
    network: {
      listen: () => Promise.reject(new Error('not used')),
      dial: (_address, _protocol, handler) => {
        dials.push(handler);
        return { ...link } as Link;
      },
    },
    receiver: {
      receive: () => (seen.batches += 1),
      reportUnreachable: () => undefined,
      reportDisconnected: () => (seen.reports += 1),
    },
    reconnectMaxMs: 200,
    helloTimeoutMs: 15_000,
    clock,
    random: new SeededRandom('dial'),
    logger: nullLogger,
  });
  const open = () => dials.at(-1)!.onOpen?.();
  const hello = (incarnation = 1) => {
    open();
    dials.at(-1)!.onFrame(encodeHello(helloTo(OWN, side(OTHER, incarnation))));
  };
  const close = (code: number = RESET) => {
    dials.at(-1)!.onClose({ code, message: 'closed' });
    clock.advance(0);
  };
  peer.dial();
  hello();
  clock.advance(1_000);
  return { clock, dials, seen, open, hello, close };
}

t.test('a reset is redialled at once, and not reported if the peer responds', (t) => {
  const { dials, seen, hello, close } = connected();
  close();
  t.equal(dials.length, 2);
  hello();
  t.equal(seen.reports, 0);
  t.end();
});

t.test('a redial that ends without a hello is reported once', (t) => {
  for (const isAccepted of [false, true]) {
    const { clock, seen, open, close } = connected();
    close();
    if (isAccepted) open();
    close();
    t.equal(seen.reports, 1, isAccepted ? 'a proxy accepts and closes' : 'connection refused');
    clock.advance(200);
    close();
    t.equal(seen.reports, 1);
  }
  t.end();
});

t.test('a peer that restarted before the redial is reported', (t) => {
  const { seen, hello, close } = connected();
  close();
  hello(2);
  t.equal(seen.reports, 1);
  t.end();
});

t.test('a shutdown is reported without a redial, a changed member table never', (t) => {
  for (const [code, reports] of [
    [CLOSE_CODES.stopping, 1],
    [CLOSE_CODES.removed, 0],
  ] as const) {
    const { seen, close } = connected();
    close(code);
    t.equal(seen.reports, reports);
  }
  t.end();
});

t.test('links that keep breaking are redialled every 50 ms at most', (t) => {
  const { clock, dials, hello, close } = connected();
  close();
  hello();
  close();
  clock.advance(49);
  t.equal(dials.length, 2);
  clock.advance(1);
  t.equal(dials.length, 3);
  t.end();
});

t.test('a stale link delivers until its replacement takes over, and is no crash', (t) => {
  const { dials, seen, hello, close } = connected();
  const [stale] = dials as [LinkHandler];
  const fields = { from: OTHER, to: OWN, term: 1 as Term, commitIndex: 0 as Index, readBatch: 0 };
  const frame = encodeBatch([{ kind: 'heartbeat', ...fields }]);
  stale.onStale?.();
  stale.onFrame(frame);
  hello();
  stale.onFrame(frame);
  stale.onClose({ code: CLOSE_CODES.replaced, message: 'replaced' });
  dials[1]!.onFrame(frame);
  t.same([dials.length, seen], [2, { reports: 0, batches: 3 }]);
  dials[1]!.onStale?.();
  close();
  t.equal(seen.reports, 1, 'unless the replacement fails');
  t.end();
});
