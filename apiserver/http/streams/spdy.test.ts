/** What a well-behaved client never shows. `testing/images/streams.test.ts` has the real ones. */
import { once } from 'node:events';
import { Duplex, PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { constants, deflateRawSync, deflateSync } from 'node:zlib';
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { portForward } from './port-forward';
import { serveSpdy, type SpdyStream } from './spdy';

function frame(kindAndFlags: string, payload: Buffer) {
  const length = payload.length.toString(16).padStart(6, '0');
  return Buffer.concat([Buffer.from(kindAndFlags + length, 'hex'), payload]);
}

function synStream(headers: string) {
  const block = deflateSync(headers, { finishFlush: constants.Z_SYNC_FLUSH });
  return frame('8003000100', Buffer.concat([Buffer.from('00000001000000000000', 'hex'), block]));
}

function serve() {
  const connection = new Duplex({
    read: () => undefined,
    write: (_bytes, _encoding, done) => done(),
  });
  let ended: Promise<void> | undefined;
  const opened = new Promise<SpdyStream>(
    (resolve) => void (ended = serveSpdy(connection, resolve)),
  );
  return { connection, opened, ended };
}

t.test('frames may arrive in pieces, and unread data holds the client back', async (t) => {
  const { connection, opened } = serve();
  for (const byte of synStream('\0\0\0\x01\0\0\0\x01A\0\0\0\x01b')) {
    connection.push(Buffer.of(byte));
    await turn();
  }
  const { headers, channel } = await opened;
  t.same([...headers], [['a', 'b']]);
  for (let count = 0; count < 10; count++) {
    connection.push(frame('0000000100', Buffer.alloc(2_000_000)));
    await turn();
  }
  t.ok(connection.readableLength >= 18_000_000);
  connection.push(frame('0000000101', Buffer.of()));
  t.equal((await buffer(channel)).length, 20_000_000);
});

t.test('an invalid frame ends the connection', async (t) => {
  const frames = {
    short: frame('8003000100', Buffer.of(1)),
    'not compressed': frame('8003000100', Buffer.alloc(20, 1)),
    'too few headers': synStream('\x7f\0\0\0'),
    'too large': synStream('\0'.repeat(2 ** 20)),
  };
  for (const [name, bytes] of Object.entries(frames)) {
    const { connection, ended } = serve();
    connection.push(bytes);
    await ended;
    t.ok(connection.destroyed, name);
  }
});

const MIB = 2 ** 20;
const hex = (value: number) => value.toString(16).padStart(8, '0');
const data = (id: number, bytes: number) => frame(`${hex(id)}00`, Buffer.alloc(bytes));

function openStream(id: number, streamtype: string, requestid: number) {
  const texts = Object.entries({ streamtype, port: '80', requestid: String(requestid) }).flat();
  const block =
    hex(3) + texts.map((text) => hex(text.length) + Buffer.from(text).toString('hex')).join('');
  const deflate = id === 1 ? deflateSync : deflateRawSync;
  const compressed = deflate(Buffer.from(block, 'hex'), { finishFlush: constants.Z_SYNC_FLUSH });
  return frame(
    '8003000100',
    Buffer.concat([Buffer.from(`${hex(id)}000000000000`, 'hex'), compressed]),
  );
}

/** A port-forward to a Pod that echoes. The connection emits `sent` for each frame to the client. */
function forwardPorts() {
  const connection: Duplex = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _encoding, done) => {
      connection.emit('sent', bytes);
      done();
    },
  });
  const clock = new ManualClock();
  const service = portForward([], {
    name: 'a',
    clock,
    dial: () => Promise.resolve(new PassThrough()),
  });
  const { signal } = new AbortController();
  void service.serve({ connection, isSpdy: true, protocol: 'portforward.k8s.io', signal });
  /** Whether the server gets to a ping behind the frames. Only opening a stream takes it I/O. */
  const takes = async (...frames: Buffer[]): Promise<boolean> => {
    let isAnswered = false;
    const onSent = (bytes: Buffer) => (isAnswered ||= bytes.readUInt32BE() === 0x8003_0006);
    connection.on('sent', onSent);
    connection.push(Buffer.concat([...frames, frame('8003000600', Buffer.alloc(4))]));
    await turn();
    connection.off('sent', onSent);
    return isAnswered;
  };
  const open = async (id: number, type: string, request: number): Promise<void> => {
    connection.push(openStream(id, type, request));
    await once(connection, 'sent');
    await turn();
  };
  return { connection, clock, takes, open };
}

t.test(
  'the streams of a connection share a bound, which those without a partner free',
  async (t) => {
    const { clock, takes, open } = forwardPorts();
    const ids = Array.from({ length: 40 }, (_, i) => 2 * i + 1);
    for (const id of ids) await open(id, 'data', id);
    let taken = 0;
    while (taken < ids.length && (await takes(data(2 * taken + 1, MIB / 2)))) taken += 1;
    t.equal(taken, 31);
    clock.advance(30_000);
    t.ok(await takes(data(1, MIB)));
    t.equal(clock.pending, 0);
  },
);

t.test('tiny frames count for more than their bytes', async (t) => {
  const { takes, open } = forwardPorts();
  await open(1, 'data', 1);
  t.notOk(await takes(...Array.from({ length: 5000 }, () => data(1, 1))));
});

t.test('a transfer may be far larger than the bound, and begin before its partner', async (t) => {
  const { connection, takes, open } = forwardPorts();
  let echoed = 0;
  connection.on(
    'sent',
    (bytes: Buffer) => (echoed += bytes.readUInt32BE() === 1 ? bytes.length - 8 : 0),
  );
  await open(1, 'data', 0);
  t.ok(await takes(data(1, 1000)));
  await open(3, 'error', 0);
  for (let i = 0; i < 5; i++) connection.push(data(1, 10 * MIB));
  while (echoed < 50 * MIB + 1000) await once(connection, 'sent');
  t.equal(echoed, 50 * MIB + 1000);
});

t.test('a client that does not read its replies is not read either', async (t) => {
  const connection = new Duplex({ read: () => undefined, write: () => undefined });
  void serveSpdy(connection, () => undefined);
  for (let i = 0; i < 5000; i++) connection.push(frame('8003000600', Buffer.alloc(100)));
  await turn();
  t.equal(connection.writableLength, 1024 * 12);
});
