/** The ports of Pods that share this machine's network with other programs. */
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { runLsof } from '../../../base/node/network/same-user/lsof-table';

/** On macOS, a listener on one of these does not conflict with a listener on another. */
const HOSTS = ['127.0.0.1', '0.0.0.0', '::1', '::'];

/** The state of a listening socket in `/proc/net/tcp`. */
const LISTEN = '0A';

/** Rejects with advice if a process of this user could not listen on the port. */
export async function checkPortIsFree(port: number): Promise<void> {
  for (const host of HOSTS) {
    const server = createServer().listen({ host, port, exclusive: true });
    try {
      await once(server, 'listening');
      await once(server.close(), 'close');
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EADDRINUSE') throw inUse(port);
      // macOS allows a low port on the wildcard address only. Other codes mean that IPv6 is off.
      if (code !== 'EACCES' || host !== '0.0.0.0') continue;
      throw new Error(`Port ${port} needs root. Give the container a port above 1023.`, {
        cause: error,
      });
    }
  }
}

/** The failure of a Pod whose port is taken. */
export function inUse(port: number): Error {
  return new Error(
    `Port ${port} is in use by another program or Pod. Stop that, give the container another ` +
      'port, or use bubblewrap, with which each Pod has its own ports.',
  );
}

/** Connects to a loopback port, unless a process other than the Pod's listens on it. */
export async function connectToOwn(
  port: number,
  processIds: () => readonly number[],
): Promise<Socket> {
  const isLinux = process.platform === 'linux';
  const listeners = isLinux ? listeningSockets(port) : await listeningProcesses(port);
  if (listeners.length === 0) {
    const code = 'ECONNREFUSED';
    throw Object.assign(new Error(`connect ${code} 127.0.0.1:${port}`), { code });
  }
  const own = new Set(isLinux ? processIds().flatMap(openFilesOf) : processIds().map(String));
  if (!listeners.every((each) => own.has(each))) throw inUse(port);
  return dial('127.0.0.1', port).catch((error: unknown) =>
    dial('::1', port).catch(() => Promise.reject(error as Error)),
  );
}

async function dial(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

/** The sockets that listen on a port, each named as in `/proc/PID/fd`. See proc_net(5). */
function listeningSockets(port: number): readonly string[] {
  return ['tcp', 'tcp6']
    .flatMap((table) => orNone(() => readFileSync(`/proc/net/${table}`, 'latin1').split('\n')))
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local = '', , state]) => state === LISTEN && portOf(local) === port)
    .map((fields) => `socket:[${fields[9] ?? ''}]`);
}

function portOf(address: string): number {
  return Number.parseInt(address.slice(address.indexOf(':') + 1), 16);
}

function openFilesOf(pid: number): readonly string[] {
  return orNone(() => readdirSync(`/proc/${pid}/fd`)).flatMap((descriptor) =>
    orNone(() => [readlinkSync(`/proc/${pid}/fd/${descriptor}`)]),
  );
}

/** The result of `read`, or nothing if it throws: a process may exit or close a file meanwhile. */
function orNone(read: () => readonly string[]): readonly string[] {
  try {
    return read();
  } catch {
    return [];
  }
}

async function listeningProcesses(port: number): Promise<readonly string[]> {
  const words = ['-nP', '-t', `-iTCP:${port}`, '-sTCP:LISTEN'];
  const stdout = await runLsof(words).catch((cause: unknown) => {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') return '';
    throw new Error('Reaching a Pod needs lsof on PATH.', { cause });
  });
  return stdout.split('\n').filter((pid) => pid !== '');
}
