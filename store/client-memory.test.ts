/** The member's budget for its clients, and the window of one connection's streams. */
import t from 'tap';
import { ManualClock } from '../base/test-support/manual-clock';
import { ClientMemory, STALL_CHECK_MS } from './client-memory';
import { StreamWindow, WINDOW_LIMITS } from './etcd/grpc/stream-window';

const MIB = 1024 * 1024;

function budgetOf(mib: number) {
  const clock = new ManualClock();
  const memory = new ClientMemory({ bytesMax: mib * MIB, clock });
  const closed: string[] = [];
  const open = (address: string, unreadMib = 0) => {
    const share = memory.open({ address, close: () => void closed.push(address) });
    share.queue(unreadMib * MIB);
    return share;
  };
  const closedSoFar = () => Promise.resolve().then(() => closed);
  return { clock, memory, open, closedSoFar };
}

t.test('a connection gets half of the budget, and may finish the response that passes it', (t) => {
  const { open, memory } = budgetOf(64);
  const greedy = open('greedy', 31);
  const other = open('other');
  greedy.take(MIB);
  t.throws(() => greedy.take(4097), { code: 'STORE_OVERLOADED' });
  t.same([greedy.isFull, greedy.makeRoom(4096)], [true, true]);
  greedy.take(8 * MIB, MIB);
  t.same([other.makeRoom(20 * MIB), other.makeRoom(20 * MIB + 1)], [true, false]);
  other.take(20 * MIB);
  t.same([other.isFull, open('small').makeRoom(MIB)], [true, true], 'the reserve is left');
  greedy.close();
  greedy.queue(-MIB);
  t.same([memory.bytes / MIB, greedy.isFull], [20, true]);
  t.end();
});

t.test('stalled connections are closed, the largest first, and only to make room', async (t) => {
  const { clock, open, closedSoFar } = budgetOf(64);
  const reading = open('reading', 24);
  const dripping = open('dripping', 20);
  open('stalled', 14);
  const asking = open('asking');
  const pass = (): void => {
    clock.advance(STALL_CHECK_MS / 2);
    for (const bytes of [-2 * MIB, 2 * MIB]) reading.queue(bytes);
    for (const bytes of [-1_000, 1_000]) dripping.queue(bytes);
    for (const bytes of [4 * MIB, -4 * MIB]) dripping.hold(bytes);
    clock.advance(STALL_CHECK_MS / 2);
  };
  t.notOk(asking.makeRoom(10 * MIB), 'none has had time to read');
  pass();
  pass();
  t.same([asking.makeRoom(2 * MIB), asking.makeRoom(40 * MIB)], [true, false]);
  t.same(await closedSoFar(), []);
  t.ok(asking.makeRoom(10 * MIB));
  t.same(await closedSoFar(), ['dripping']);
  t.ok(asking.makeRoom(36 * MIB));
  t.same(await closedSoFar(), ['dripping', 'stalled']);
});

t.test('a connection that reads a large backlog at 4 kB/s has not stalled', async (t) => {
  const { clock, open, closedSoFar } = budgetOf(64);
  const slow = open('slow', 58);
  const asking = open('asking');
  for (let i = 0; i < 10; i++) {
    slow.sent(4 * STALL_CHECK_MS);
    clock.advance(STALL_CHECK_MS);
    t.notOk(asking.makeRoom(10 * MIB));
  }
  t.same(await closedSoFar(), []);
});

t.test('the time in which the member itself stood still makes no connection stalled', async (t) => {
  const { clock, open, closedSoFar } = budgetOf(64);
  open('unserved', 58);
  const asking = open('asking');
  clock.stall(2 * STALL_CHECK_MS);
  clock.advance(0);
  t.same([asking.makeRoom(10 * MIB), await closedSoFar()], [false, []]);
  clock.advance(STALL_CHECK_MS);
  t.same([asking.makeRoom(10 * MIB), await closedSoFar()], [true, ['unserved']]);
});

t.test('responses that cannot be rejected do not grow without bound', async (t) => {
  const { open, memory, closedSoFar } = budgetOf(64);
  open('large', 60);
  const small = open('small', 36);
  t.same(await closedSoFar(), []);
  small.queue(1);
  t.same([await closedSoFar(), memory.bytes], [['large'], 36 * MIB + 1]);
});

function windowOf() {
  const clock = new ManualClock();
  const state = { isFull: false, isPaused: false, isLinkSlow: false, resets: 0 };
  const window = new StreamWindow(state, {
    clock,
    ping: (run) => {
      if (!state.isPaused) run();
    },
  });
  const open = () => {
    const seen = { rooms: 0 };
    const reset = (): void => {
      state.resets += 1;
      outflow.close();
    };
    const awaitsReader = (): boolean => !state.isLinkSlow;
    const outflow = window.open({ onRoom: () => (seen.rooms += 1), awaitsReader, reset });
    const send = (bytes: number): boolean => {
      const isAdmitted = outflow.admits(bytes);
      if (isAdmitted) outflow.queue(bytes);
      return isAdmitted;
    };
    return Object.assign(seen, { outflow, send });
  };
  const openUnread = (count: number): void => {
    for (let i = 0; i < count; i++) open().send(MIB);
  };
  return { clock, state, window, open, openUnread };
}

t.test('a stream buffers a short burst, and one message if memory is short', (t) => {
  const { state, open } = windowOf();
  const burst = (bytes: number): number => {
    const { outflow, send } = open();
    let messages = 0;
    while (send(bytes)) messages += 1;
    outflow.close();
    return messages;
  };
  t.same([burst(MIB), burst(1024)], [5, 1025 + WINDOW_LIMITS.burstMessages]);
  state.isFull = true;
  t.equal(burst(1024), 1);
  t.end();
});

t.test('unread streams share one window, and leave room for those that are read', (t) => {
  const { window, open, openUnread } = windowOf();
  const read = open();
  read.send(MIB);
  read.outflow.queue(-MIB);
  openUnread(1_000);
  t.equal(window.bytes, 6 * MIB);
  t.same([read.send(MIB), read.send(100), open().send(100)], [true, false, true]);
  for (let i = 0; i < 1_000; i++) open().send(16 * 1024);
  t.equal(Math.round(window.bytes / MIB), 8);
  const late = open();
  t.same([late.send(100), late.outflow.isCongested], [false, false], 'its requests are served');
  read.outflow.queue(-MIB);
  t.same([late.rooms, late.send(100)], [1, true]);
  t.end();
});

t.test('streams are reset only if they are unread while others wait for memory', (t) => {
  const { roundMs, resetRounds } = WINDOW_LIMITS;
  const resetsAfter = (rounds: number, streams: number, changed = {}) => {
    const { clock, state, open, openUnread } = windowOf();
    openUnread(6);
    Object.assign(state, { isFull: true }, changed);
    const waiting = Array.from({ length: streams - 6 }, open);
    for (let i = 0; i < rounds; i++) {
      for (const { send } of waiting) send(MIB);
      clock.advance(roundMs);
    }
    return state.resets;
  };
  t.same([resetsAfter(resetRounds - 1, 7), resetsAfter(resetRounds, 7)], [0, 6]);
  t.equal(resetsAfter(100, 6), 0, 'no stream waits');
  t.equal(resetsAfter(100, 50, { isFull: false }), 0, 'there is memory for all');
  t.equal(resetsAfter(100, 7, { isPaused: true }), 0, 'the whole client is paused');
  t.equal(resetsAfter(100, 7, { isLinkSlow: true }), 0, 'the link is slow');
  t.end();
});

t.test('a reader that takes a piece every 14 s keeps its stream, even without memory', (t) => {
  const { clock, state, open } = windowOf();
  const slow = open();
  slow.send(MIB);
  state.isFull = true;
  t.notOk(open().send(100));
  for (let i = 0; i < 10; i++) {
    clock.advance(14 * WINDOW_LIMITS.roundMs);
    slow.outflow.sent();
  }
  t.equal(state.resets, 0);
  t.end();
});

t.test('unread streams give up the window, and get nothing more until they are read', (t) => {
  const { clock, window, open } = windowOf();
  const unread = Array.from({ length: 6 }, open);
  for (const { send } of unread) send(MIB);
  const late = open();
  t.notOk(late.send(MIB));
  clock.advance(WINDOW_LIMITS.roundMs);
  t.equal(late.rooms, 0);
  clock.advance(WINDOW_LIMITS.roundMs);
  t.same([late.rooms, late.send(MIB), unread[0]!.send(100)], [1, true, false]);
  for (const { outflow } of unread) outflow.queue(-MIB);
  for (const { send } of [...unread, ...unread]) send(MIB);
  t.equal(window.bytes, 7 * MIB, 'then they count again');
  t.end();
});

t.test('streams that are read do not keep a new one out', (t) => {
  const { clock, state, open } = windowOf();
  const streams = Array.from({ length: 7 }, open);
  for (const each of streams) each.send(MIB);
  for (const { outflow } of streams.slice(0, 6)) outflow.sent();
  clock.advance(WINDOW_LIMITS.roundMs);
  t.same([state.resets, streams[6]!.rooms, streams[6]!.send(MIB)], [0, 1, true]);
  t.end();
});
