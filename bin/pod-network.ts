/** Runs in a network namespace, and makes sockets there for the server, its parent. */
import type { SendHandle } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { containFaults } from '../base/http/contain-faults';
import { ignoreStraySignals } from '../base/node/process/stray-signals';
import type { SocketReply, SocketRequest } from '../testing/images/network/socket-maker';

function reply(message: SocketReply, handle?: SendHandle, onSent?: () => void): void {
  process.send?.(message, handle, {}, () => onSent?.());
}

/** Connects a socket to the address that it sends. Replies with a newline or an error code. */
function relay(outer: Socket): void {
  outer.on('error', () => undefined);
  outer.once('data', (request: Buffer) => {
    const [host = '', port] = request.toString().split(' ');
    const inner = connect({ host, port: Number(port), allowHalfOpen: true, noDelay: true });
    const fail = ({ code = 'EINVAL' }: NodeJS.ErrnoException): void => void outer.end(code);
    inner.on('error', fail).once('connect', () => {
      inner.off('error', fail);
      outer.write('\n');
      pipeline(outer, inner, () => undefined);
      pipeline(inner, outer, () => undefined);
    });
  });
}

ignoreStraySignals();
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
const [path] = process.argv.slice(2);
if (path !== undefined) {
  containFaults(createServer({ allowHalfOpen: true }, relay).listen({ path, backlog: 4_096 }));
}
process.stdout.write(`${process.pid}\n`);
