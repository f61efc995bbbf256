/** Holds the network namespace of a Pod, and makes sockets in it for the server, its parent. */
import { writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { ConnectRequest, HolderMessage } from '../testing/images/isolated/pod-network';

function send(message: HolderMessage, handle?: Server | Socket, onSent?: () => void): void {
  process.send?.(message, handle, {}, () => onSent?.());
}

function dial(request: ConnectRequest, [host, ...others]: readonly [string, ...string[]]): void {
  const { id, port } = request;
  // Paused, or it would read here what a server sends first.
  const socket = connect({ host, port }).pause();
  socket.once('connect', () => send({ kind: 'connected', id }, socket));
  socket.once('error', () => {
    const [next] = others;
    if (next === undefined) send({ kind: 'failed', id, code: 'ECONNREFUSED' });
    else dial(request, [next]);
  });
}

try {
  // As container runtimes do. The setting belongs to this namespace.
  writeFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', '0');
} catch {
  // With a read-only /proc/sys, a container cannot listen below port 1024.
}

const listener = createServer().listen(0, '127.0.0.1', () => {
  const { port } = listener.address() as AddressInfo;
  send({ kind: 'ready', pid: process.pid, port }, listener, () => listener.close());
});
process.on('message', (request: ConnectRequest) => {
  if (request.port > 0 && request.port < 65_536) dial(request, ['127.0.0.1', '::1']);
  else send({ kind: 'failed', id: request.id, code: 'EINVAL' });
});
process.on('disconnect', () => process.exit());
