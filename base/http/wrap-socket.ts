/**
 * Keeps a socket's events in JavaScript. Given a bare socket, `node:http2` takes over its native
 * handle and can miss a connection reset during a write, which leaves the session's streams open.
 */
import { Duplex } from 'node:stream';

/** A stream that relays `socket` and closes with it. `transform` may rewrite incoming bytes. */
export function wrapSocket(
  socket: Duplex,
  transform: (chunk: Buffer) => Buffer = (chunk) => chunk,
): Duplex {
  const wrapper = new Duplex({
    read: () => void socket.resume(),
    writev: (writes, done) => {
      socket.cork();
      for (const [i, { chunk }] of writes.entries()) {
        socket.write(chunk, i === writes.length - 1 ? done : undefined);
      }
      socket.uncork();
    },
    final: (done) => void socket.end(done),
    destroy: (_error, done) => {
      socket.destroy();
      done(null);
    },
  });
  socket.on('data', (chunk: Buffer) => {
    if (!wrapper.push(transform(chunk))) socket.pause();
  });
  for (const event of ['end', 'error', 'close']) socket.on(event, () => wrapper.destroy());
  return wrapper;
}
