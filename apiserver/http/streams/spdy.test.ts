/** What a well-behaved client never shows. `testing/images/streams.test.ts` has the real ones. */
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { constants, deflateSync } from 'node:zlib';
import t from 'tap';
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
  t.equal(channel.readableLength, 2_000_000);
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
