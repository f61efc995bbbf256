/**
 * Sockets in another network namespace. A socket stays in the namespace in which it was made, so
 * `bin/pod-network.ts` only makes them there, and passes them here.
 */
import type { Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, isIP, type Server, type Socket } from 'node:net';
import { containFaults } from '../../../base/http/contain-faults';
import { pipeline } from 'node:stream';
import { parseAddress, type HostPort } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { Holder } from './holder';
import { PRIVATE_FOLDER, type Programs } from './programs';

/** `bind` asks for a UDP socket, and the others for TCP. */
export interface SocketRequest extends HostPort {
  readonly id: number;
  readonly kind: 'connect' | 'listen' | 'bind';
}

/** Comes with the socket, or has the code of an error. */
export interface SocketReply {
  readonly id: number;
  readonly code?: string;
}

/** The addresses of `localhost`. */
export const LOOPBACK = ['127.0.0.1', '::1'];

/** Open connections. Each would keep its namespace alive. */
export class Connections {
  readonly #sockets = new Set<Socket>();

  add(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    return socket.setNoDelay().once('close', () => this.#sockets.delete(socket));
  }

  /** Joins `inner` to `address`, a `host:port` of this machine. */
  relay(inner: Socket, address: string): void {
    const outer = this.add(connect(parseAddress(address) as HostPort));
    pipeline(this.add(inner), outer, inner, () => undefined);
  }

  destroy(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** A `bin/pod-network.ts` process. Its listeners close when it ends, but connections outlast it. */
export class SocketMaker extends Holder {
  readonly #pending = new Map<number, (result: object | string) => void>();
  #lastId = 0;

  /** `prefix` are the words that lead into the namespace. */
  constructor(programs: Programs, prefix: readonly string[], args: readonly string[] = []) {
    super(programs, [...prefix, process.execPath, builtPath('bin/pod-network.ts'), ...args], 'ipc');
    this.child.on('message', ({ id, code = 'ECONNRESET' }: SocketReply, handle) => {
      this.#pending.get(id)?.(handle ?? code);
    });
    void this.ended.then(() => {
      for (const settle of this.#pending.values()) settle('ECONNREFUSED');
    });
  }

  /** Tries IP addresses in turn. Rejects with the failure of the first. */
  async connectFirst([ip = '', ...others]: readonly string[], port: number): Promise<Socket> {
    try {
      return await this.#request('connect', ip, port);
    } catch (error) {
      if (others.length === 0) throw error;
      return this.connectFirst(others, port).catch(() => Promise.reject(error as Error));
    }
  }

  async listen(host: string, port: number, accept: (socket: Socket) => void): Promise<Server> {
    const server = await this.#request<Server>('listen', host, port);
    void this.ended.then(() => server.close());
    containFaults(server);
    return server.on('connection', accept).on('error', () => undefined);
  }

  async bind(host: string, port: number): Promise<UdpSocket> {
    const socket = await this.#request<UdpSocket>('bind', host, port);
    void this.ended.then(() => socket.close());
    return socket.on('error', () => undefined);
  }

  async #request<T>(kind: SocketRequest['kind'], host: string, port: number): Promise<T> {
    await this.pid;
    checkAddress(host, port);
    const id = ++this.#lastId;
    const result = await new Promise<object | string>((resolve) => {
      this.#pending.set(id, resolve);
      this.child.send({ id, kind, host, port } satisfies SocketRequest, (error) => {
        if (error !== null) resolve('ECONNREFUSED');
      });
    });
    this.#pending.delete(id);
    if (typeof result !== 'string') return result as T;
    throw socketError(kind, result, { host, port });
  }
}

const RELAY_PATH = `${PRIVATE_FOLDER}/relay`;

/**
 * Has a new namespace, and also relays connections. Node.js passes only one socket in each turn of
 * the event loop, so on a busy server the probes of all Pods would queue without end.
 */
export class RelayingSocketMaker extends SocketMaker {
  constructor(programs: Programs) {
    super(programs, programs.inNewNetwork, [RELAY_PATH]);
  }

  async connect(host: string, port: number): Promise<Socket> {
    checkAddress(host, port);
    const socket = connect(`/proc/${await this.pid}/root${RELAY_PATH}`);
    socket.write(`${host} ${port}`);
    await once(socket, 'readable');
    const read = (size?: number): string => (socket.read(size) as Buffer | null)?.toString() ?? '';
    const first = read(1);
    if (first === '\n') return socket;
    const code = first + read() || 'ECONNRESET';
    socket.destroy();
    throw socketError('connect', code, { host, port });
  }
}

function checkAddress(host: string, port: number): void {
  // This machine's resolver could carry a name outside.
  if (isIP(host) === 0) throw socketError('connect', 'ENOTFOUND', { host, port });
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw socketError('connect', 'EINVAL', { host, port });
}

function socketError(call: string, code: string, { host, port }: HostPort): Error {
  return Object.assign(new Error(`${call} ${code} ${host}:${port}`), { code });
}
