/** How a response and its trailers reach the socket. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import { Duplex } from 'node:stream';
import t from 'tap';
import { RealClock } from '../node';
import { Http2Connection } from './connection';
import { SocketRelay, wrapSocket } from './wrap-socket';

const ignore = (): void => undefined;

t.test('a response and its trailers leave in one write', async (t) => {
  const writes: string[] = [];
  const server = createServer((socket) => {
    const recorder = new Duplex({
      read: ignore,
      write: (chunk: Buffer, _encoding, done) => {
        writes.push(chunk.toString('latin1'));
        socket.write(chunk, done);
      },
    });
    socket.on('data', (chunk) => recorder.push(chunk)).on('error', ignore);
    socket.on('close', () => recorder.destroy());
    new Http2Connection(wrapSocket(recorder), {
      clock: new RealClock(),
      onClose: ignore,
      onQueued: ignore,
      onStream: (stream) => {
        stream.respond({ ':status': '200' }, { hasTrailers: true });
        stream.write(Buffer.from('the body'));
        // Huffman coding would lengthen this value, so it is sent as it is.
        stream.end({ 'x-trailer': '{{{{' });
        return { onData: ignore, onEnd: ignore, onDrain: ignore, onClose: ignore };
      },
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.teardown(() => {
    session.destroy();
    server.close();
  });
  await once(session.request().resume(), 'trailers');
  t.match(
    writes.find((write) => write.includes('the body')),
    '{{{{',
  );
});

t.test('a held write leaves even if no trailers follow', async (t) => {
  for (const finish of ['wait', 'end', 'destroy'] as const) {
    const socket = new Duplex({
      read: ignore,
      write: (chunk, _encoding, done) => {
        socket.emit('written', String(chunk));
        done();
      },
    });
    const relay = new SocketRelay(socket, (chunk) => chunk);
    const written = once(socket, 'written');
    relay.expectTrailers();
    relay.write('data');
    if (finish !== 'wait') relay[finish]();
    t.same(await written, ['data'], finish);
  }
});
