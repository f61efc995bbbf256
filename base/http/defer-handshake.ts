/** HTTPS requests over a socket that is connected already. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/**
 * Makes a TLS client on `socket` wait until its request has taken it, as on a new connection. Node
 * fails a request with "socket hang up" if a connected socket has unread data at that moment, and
 * on a busy machine the server's part of the handshake can arrive that early.
 */
export function deferHandshake<T extends Duplex | undefined>(socket: T): T {
  if (!(socket instanceof Socket) || socket.destroyed) return socket;
  Object.assign(socket, { connecting: true });
  // eslint-disable-next-line no-restricted-globals -- waits for Node's own ticks, not for time
  setImmediate(() => {
    if (!socket.destroyed) Object.assign(socket, { connecting: false }).emit('connect');
  });
  return socket;
}
