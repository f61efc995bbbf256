/**
 * Tests every wire limit at its largest unaffected value and one above. Most limits reject nothing:
 * they split messages or apply backpressure.
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Link } from '../../base/ports/network';
import { MessageBuffer } from '../../base/protobuf';
import { RELEASE_NUMBER } from '../../base/releases';
import { ManualClock } from '../../base/test-support/manual-clock';
import { ClientMemory } from '../client-memory';
import type { KeyValue, OptimisticResult, Revision, WatchEvent } from '../kv';
import { double, World } from '../test-support/wire-world';
import { ClientConnection, type ClientConnectionOwner } from './client/client-connection';
import { writeClientMessage } from './codec/client-codec';
import { eventBytes, WIRE_LIMITS } from './flow-control';
import { FrameCork } from './frame-cork';
import type { ClientBody, ServerBody } from './messages';
import { ConnectionAccess } from './server/connection-access';
import { ANY_ORIGIN } from './server/link-origin';
import { MemberTurns } from './server/member-turns';
import { ServerConnection } from './server/server-connection';
import { readServerFrame, writeServerMessage } from './codec/server-codec';
import { ServerWatch } from './server/server-watch';
import type { WatchEvents } from './server/watch-outbox';
import type { ServedStore, WatchSink } from './server/watch-source';

const NONE = 0 as Revision;
const KEY = utf8('k');
const ALL = { start: new Uint8Array(0), end: undefined };
const READ = { revision: NONE, serializable: false, seenRevision: NONE };
const GET: ClientBody = { kind: 'get', key: KEY, read: READ };

interface Row {
  /** The largest value at which the limit has no effect. */
  readonly largest: number;
  /** Uses `amount`, and resolves with the limit's effect, or '' for none. */
  readonly use: (amount: number) => string | Promise<string>;
  readonly above: RegExp;
}

const ROWS: Readonly<Record<keyof typeof WIRE_LIMITS, Row>> = {
  watchWindowBytes: {
    largest: WIRE_LIMITS.watchWindowBytes - 1,
    use: (bytes) => {
      const { watch } = openServerWatch();
      watch.offer({ kind: 'events', revision: NONE, events: [eventOf(bytes)] });
      const next = watch.offer({ kind: 'events', revision: NONE, events: [eventOf(100)] });
      return next ? '' : 'the next batch waits';
    },
    above: /^the next batch waits$/,
  },
  eventsPartBytes: {
    largest: WIRE_LIMITS.eventsPartBytes,
    use: (bytes) => {
      const { watch, written } = openServerWatch();
      const events = [eventOf(1_000), eventOf(bytes - 1_000)];
      watch.offer({ kind: 'events', revision: NONE, events });
      return written.length === 1 ? '' : `${written.length} parts`;
    },
    above: /^2 parts$/,
  },
  frameBytesSoft: {
    largest: WIRE_LIMITS.frameBytesSoft - 1,
    use: (bytes) => {
      const link = new FakeLink();
      const cork = new FrameCork(link);
      cork.writer.append((_, writer) => writer.raw(new Uint8Array(bytes)), {});
      cork.touch();
      return link.frames.length === 0 ? '' : 'sent before the turn has ended';
    },
    above: /^sent before the turn has ended$/,
  },
  linkBufferedBytesMax: {
    largest: WIRE_LIMITS.linkBufferedBytesMax,
    use: async (bytes) => {
      const { link, connection } = await connected({});
      link.bufferedBytes = bytes;
      connection.onDrain();
      return link.isPaused ? 'nothing more is read' : '';
    },
    above: /^nothing more is read$/,
  },
  requestBytesMax: {
    largest: WIRE_LIMITS.requestBytesMax,
    use: async (bytes) => {
      const world = new World('request bytes');
      const { kv } = await world.store();
      const done: OptimisticResult = { succeeded: true, revision: NONE, previous: undefined };
      const session = { sessionId: 1, token: 1 };
      const writeId = { ...session, sequence: 1, firstPending: 1 };
      const openSession = () => Promise.resolve(session);
      await world.serve(
        'a',
        double(kv, { openSession, optimisticPut: () => Promise.resolve(done) }),
      );
      const put = (value: Uint8Array): ClientBody => ({
        kind: 'optimisticPut',
        key: KEY,
        value,
        expectedModRevision: NONE,
        leaseId: NO_ID,
      });
      const value = valueFor(bytes, (writer, each) =>
        writeClientMessage(writer, 1, put(each), { writeId, timeoutMs: 10_000 }),
      );
      return said(world.run(world.client(['a']).optimisticPut(KEY, value, NONE)));
    },
    above: /^Store request optimisticPut is too large: it exceeds 12582912 bytes$/,
  },
  answerBytesMax: {
    largest: WIRE_LIMITS.answerBytesMax,
    use: async (bytes) => {
      const answer = (value: Uint8Array): ServerBody => ({
        kind: 'get',
        revision: NONE,
        keyValue: pairOf(value),
      });
      const value = valueFor(bytes, (writer, each) => writeServerMessage(writer, 1, answer(each)));
      const keyValue = pairOf(value);
      const get = () => Promise.resolve({ revision: NONE, keyValue });
      const { link, connection } = await connected({ get });
      connection.onFrame(frameOf(GET));
      await turn();
      return link.failure();
    },
    above: /^Response too large: it exceeds 15728640 bytes$/,
  },
  requestsPerConnectionMax: {
    largest: WIRE_LIMITS.requestsPerConnectionMax - 1,
    use: async (count) => {
      const { link, connection } = await connected({ get: () => new Promise(() => undefined) });
      connection.onFrame(frameOf(GET, count));
      return link.isPaused ? 'nothing more is read' : '';
    },
    above: /^nothing more is read$/,
  },
  watchesPerConnectionMax: {
    largest: WIRE_LIMITS.watchesPerConnectionMax,
    use: async (count) => {
      const openWatch: ServedStore['openWatch'] = (_range, startRevision) => ({
        startRevision,
        resume: () => undefined,
        progressAt: () => undefined,
        close: () => undefined,
      });
      const { link, connection } = await connected({ openWatch });
      const filter = { noPuts: false, noDeletes: false, noPrevious: false };
      const watch: ClientBody = {
        kind: 'watch',
        range: ALL,
        startRevision: NONE,
        filter,
        fragments: false,
      };
      connection.onFrame(frameOf(watch, count));
      await turn();
      return link.failure();
    },
    above: /^Too many watches: the connection already has 65536$/,
  },
};

for (const [name, { largest, use, above }] of Object.entries(ROWS)) {
  t.test(`${name} makes no difference at ${largest}, and does one above`, async (t) => {
    t.equal(await use(largest), '');
    t.match(await use(largest + 1), above);
  });
}

t.test('responses wait for a full link, and keep their order', async (t) => {
  const { link, connection } = await connected({ currentRevision: () => Promise.resolve(NONE) });
  const ids = () => link.frames.flatMap((frame) => readServerFrame(frame)).map(({ id }) => id);
  link.bufferedBytes = Infinity;
  connection.onFrame(frameOf({ kind: 'currentRevision' }, 3));
  await turn();
  t.strictSame(ids(), [0], 'only the hello');
  link.bufferedBytes = 0;
  connection.onDrain();
  await turn();
  t.strictSame(ids(), [0, 1, 2, 3]);
});

t.test('a small response passes large ones, which wait outside the link', async (t) => {
  const keyValue = pairOf(new Uint8Array(400_000));
  const { link, connection } = await connected({
    get: () => Promise.resolve({ revision: NONE, keyValue }),
    currentRevision: () => Promise.resolve(NONE),
  });
  const send = link.send.bind(link);
  link.send = (frame) => {
    link.bufferedBytes += frame.length;
    return send(frame);
  };
  const kinds = () => link.frames.flatMap((it) => readServerFrame(it)).map(({ body }) => body.kind);
  connection.onFrame(frameOf(GET, 50));
  await turn();
  connection.onFrame(frameOf({ kind: 'currentRevision' }));
  await turn();
  t.same([kinds(), link.isPaused], [['hello', 'get', 'get', 'get', 'revision'], false]);
  connection.onDrain();
  t.same(kinds().slice(5), ['get'], 'one goes even if watches keep the link full');
  link.bufferedBytes = 0;
  connection.onDrain();
  t.equal(kinds().length, 9);
});

t.test('a large event holds up no watch on a link that never reports a drain', async (t) => {
  const { link, offers } = await watched(2);
  t.same(offers(3_000_000), [true, true]);
  await turn();
  t.equal(link.frames.filter(({ length }) => length > 2_000_000).length, 2);
});

t.test('a watch gets a turn at each drain, while large responses keep the link full', async (t) => {
  const keyValue = pairOf(new Uint8Array(3_000_000));
  const get = () => Promise.resolve({ revision: NONE, keyValue });
  const { link, connection, offers, resumes } = await watched(1, { get });
  link.bufferedBytes = keyValue.value.length;
  connection.onFrame(frameOf(GET, 3));
  await turn();
  t.same(offers(100), [false]);
  for (const drains of [1, 2]) {
    connection.onDrain();
    await turn();
    t.equal(resumes(), drains);
    t.same([offers(100), offers(100)], [[true], [false]], 'one batch');
  }
  link.bufferedBytes = WIRE_LIMITS.linkBufferedBytesMax + 1;
  connection.onDrain();
  t.same([resumes(), offers(100)], [2, [false]], 'but none on a link that is not read either');
});

t.test('responses share a frame until the link has handled its input', async (t) => {
  const { link, connection } = await connected({ currentRevision: () => Promise.resolve(NONE) });
  const due: (() => void)[] = [];
  Object.assign(link, { afterInput: (run: () => void) => due.push(run) });
  connection.onFrame(frameOf({ kind: 'ping' }));
  await turn();
  connection.onFrame(frameOf({ kind: 'currentRevision' }));
  await turn();
  for (const run of due) run();
  const kinds = link.frames.map((frame) => readServerFrame(frame).map(({ body }) => body.kind));
  t.strictSame(kinds, [['hello'], ['pong', 'revision']]);
});

t.test('a client sends without the event loop, whose timers its user may have faked', async (t) => {
  const link = Object.assign(new FakeLink(), { afterInput: () => undefined });
  const network = { dial: () => link, listen: () => Promise.reject(new Error('unused')) };
  const owner: Partial<ClientConnectionOwner> = { beforeFlush: () => undefined };
  new ClientConnection(network, 'a:1', owner as ClientConnectionOwner).write(1, { kind: 'ping' });
  await Promise.resolve();
  t.equal(link.frames.length, 1);
});

/** A link that keeps what it is given. */
class FakeLink implements Link {
  readonly peerNames = [];
  readonly remoteAddress = 'client:1';
  readonly frames: Uint8Array[] = [];
  bufferedBytes = 0;
  isPaused = false;
  closeReason = '';

  send(frame: Uint8Array): boolean {
    this.frames.push(Uint8Array.from(frame));
    return true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  close(_code?: number, reason = ''): void {
    this.closeReason = reason;
    this.frames.length = 0;
  }

  /** The failures sent on the link; '' if there were none. */
  failure(): string {
    const bodies = this.frames.flatMap((frame) => readServerFrame(frame)).map(({ body }) => body);
    const failures = bodies.map((body) => ('failure' in body ? body.failure?.message : undefined));
    return failures.filter((message) => message !== undefined).join('; ');
  }
}

async function connected(store: Partial<ServedStore>) {
  const link = new FakeLink();
  const nothing = (): void => undefined;
  const turns = new MemberTurns(new ManualClock());
  const served = { localRevision: () => NONE, turns, ...store } as ServedStore;
  const connection = new ServerConnection(link, {
    store: served,
    access: new ConnectionAccess(served, ANY_ORIGIN),
    origin: ANY_ORIGIN,
    memory: new ClientMemory(),
    hello: () => ({
      kind: 'hello',
      protocolVersion: 1,
      clusterId: '00000000000000c1',
      memberId: '0000000000000001',
      hasLeader: true,
    }),
    isStopping: () => false,
    onGone: nothing,
    onIdle: nothing,
    onMalformed: nothing,
    onIncompatible: nothing,
    onAnswer: nothing,
  });
  await turn();
  return { link, connection };
}

/** A connection with watches. `offers` gives each an event, and tells which of them took it. */
async function watched(count: number, store: Partial<ServedStore> = {}) {
  const sinks: WatchSink[] = [];
  let resumes = 0;
  const nothing = (): void => undefined;
  const { link, connection } = await connected({
    ...store,
    openWatch: (_range, startRevision, sink) => {
      sinks.push(sink);
      return { startRevision, resume: () => (resumes += 1), progressAt: nothing, close: nothing };
    },
  });
  const filter = { noPuts: false, noDeletes: false, noPrevious: false };
  const watch = { range: ALL, startRevision: NONE, filter, fragments: false };
  connection.onFrame(frameOf({ kind: 'watch', ...watch }, count));
  const offers = (bytes: number): boolean[] =>
    sinks.map((sink) => sink.offer({ kind: 'events', revision: NONE, events: [eventOf(bytes)] }));
  return { link, connection, offers, resumes: () => resumes };
}

/** Waits until settled promises have run and this turn's frame has left. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A frame with `count` copies of the message. */
function frameOf(body: ClientBody, count = 1): Uint8Array {
  const writer = new MessageBuffer();
  for (let id = 1; id <= count; id++)
    writeClientMessage(writer, id, body, { release: RELEASE_NUMBER });
  return writer.take();
}

function openServerWatch() {
  const written: WatchEvents[] = [];
  const outlet = {
    isCongested: () => false,
    write: () => undefined,
    writeEvents: (_id: number, part: WatchEvents) => written.push(part),
    writeProgress: () => undefined,
    forget: () => undefined,
  };
  const watch = new ServerWatch(1, outlet, { fragments: false });
  return { watch, written };
}

function pairOf(value: Uint8Array): KeyValue {
  const numbers = { createRevision: NONE, modRevision: NONE, version: 1, leaseId: NO_ID };
  return { key: KEY, value, ...numbers };
}

/** An event that counts for so many bytes. */
function eventOf(bytes: number): WatchEvent {
  const event = (length: number): WatchEvent => ({
    kind: 'put',
    keyValue: pairOf(new Uint8Array(length)),
    previous: undefined,
  });
  return event(bytes - eventBytes(event(0)));
}

/** The value with which a message has so many bytes. */
function valueFor(
  bytes: number,
  write: (writer: MessageBuffer, value: Uint8Array) => void,
): Uint8Array {
  const writer = new MessageBuffer();
  // Lengths have as many bytes as in the message that is wanted.
  const about = new Uint8Array(bytes - 1_000);
  write(writer, about);
  return new Uint8Array(about.length + bytes - writer.length);
}

/** '' for a success, else the failure's message. */
function said(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => '',
    (error: unknown) => (error as Error).message,
  );
}
