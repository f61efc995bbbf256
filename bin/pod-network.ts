/** Runs in a network namespace, and makes sockets there for the server, its parent. */
import type { SendHandle } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { connect, createServer } from 'node:net';
import type { SocketReply, SocketRequest } from '../testing/images/network/socket-maker';

function reply(message: SocketReply, handle?: SendHandle, onSent?: () => void): void {
  process.send?.(message, handle, {}, () => onSent?.());
}

process.on('message', ({ id, kind, host, port }: SocketRequest) => {
  const fail = ({ code = 'EINVAL' }: NodeJS.ErrnoException): void => reply({ id, code });
  if (kind === 'connect') {
    // Paused, or it would read here what a server sends first.
    const socket = connect({ host, port }).pause();
    socket.on('error', fail).once('connect', () => reply({ id }, socket));
  } else {
    const socket =
      kind === 'listen' ? createServer().listen(port, host) : createSocket('udp4').bind(port, host);
    socket.on('error', fail);
    socket.once('listening', () => reply({ id }, socket, () => socket.close()));
  }
});
process.on('disconnect', () => process.exit());
process.stdout.write(`${process.pid}\n`);
