/** Holds the network namespace of a Pod, and makes sockets in it for the server, its parent. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect, createServer, isIP, type AddressInfo, type Server, type Socket } from 'node:net';
import type { ConnectRequest, HolderMessage } from '../testing/images/isolated/pod-network';

const [apiHost, ...rest] = process.argv.slice(2);
const podIps = rest.filter(isIP);

function send(message: HolderMessage, handle?: Server | Socket, onSent?: () => void): void {
  process.send?.(message, handle, {}, () => onSent?.());
}

function dial(request: ConnectRequest, [host, ...others]: readonly string[]): void {
  const { id, port } = request;
  // Paused, or it would read here what a server sends first.
  const socket = connect({ host, port }).pause();
  socket.once('connect', () => send({ kind: 'connected', id }, socket));
  socket.once('error', () => {
    if (others.length === 0) send({ kind: 'failed', id, code: 'ECONNREFUSED' });
    else dial(request, others);
  });
}

try {
  // As container runtimes do. The setting belongs to this namespace.
  writeFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', '0');
} catch {
  // With a read-only /proc/sys, a container cannot listen below port 1024.
}

// Node.js cannot add an address itself. Without iproute2, a container cannot listen on it.
const env = { PATH: '/usr/sbin:/sbin:/usr/bin:/bin' };
for (const ip of podIps) spawnSync('ip', ['address', 'add', ip, 'dev', 'lo'], { env });

function becomeReady(): void {
  const listener = createServer().listen(0, '127.0.0.1', () => {
    const { port } = listener.address() as AddressInfo;
    send({ kind: 'ready', pid: process.pid, port }, listener, () => listener.close());
  });
}

const https = createServer().on('error', becomeReady);
https.listen(443, apiHost, () => send({ kind: 'https' }, https, () => https.close(becomeReady)));
process.on('message', (request: ConnectRequest) => {
  if (request.port > 0 && request.port < 65_536) dial(request, ['127.0.0.1', '::1', ...podIps]);
  else send({ kind: 'failed', id: request.id, code: 'EINVAL' });
});
process.on('disconnect', () => process.exit());
