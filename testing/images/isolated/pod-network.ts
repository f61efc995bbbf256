/**
 * The network namespace of a Pod. It has only a loopback interface, and `bin/pod-network.ts` holds
 * it open. A socket stays in the namespace in which it was made, so that process only makes sockets
 * and passes them here: listeners that lead to the API server, and connections to the Pod.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { connect, type Server, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { parseAddress, type HostPort } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { sendSignal } from '../../command/process-tree';

/** Asks the holder for a connection. */
export interface ConnectRequest {
  readonly id: number;
  readonly port: number;
}

/** From the holder. `https` and `ready` come with a listener, and `connected` with the socket. */
export type HolderMessage =
  | { readonly kind: 'https' }
  | { readonly kind: 'ready'; readonly pid: number; readonly port: number }
  | { readonly kind: 'connected'; readonly id: number }
  | { readonly kind: 'failed'; readonly id: number; readonly code: string };

/** Where a Pod reaches the API server at port 443. Connections to the Pod do not use it. */
export const API_HOST = '127.0.0.2';

const HOLDER_OPTIONS = [
  ...['--unshare-user', '--unshare-net', '--die-with-parent', '--dev-bind', '/', '/'],
  ...['--uid', '0', '--gid', '0', '--cap-drop', 'ALL', '--cap-add', 'CAP_NET_ADMIN'],
];

/** A namespace and its holder. */
export class PodNetwork {
  /** The holder's process id, and the port at which the Pod reaches the API server. */
  readonly ready: Promise<{ readonly pid: number; readonly port: number }>;
  /** Resolves when the holder has exited. */
  readonly ended: Promise<void>;
  readonly #holder: ChildProcess;
  readonly #pending = new Map<number, (result: Socket | string) => void>();
  readonly #sockets = new Set<Socket>();
  readonly #listeners = new Map<'https' | 'ready', Server>();
  #lastId = 0;

  constructor(bwrap: string, apiAddress: () => string, podIp = '') {
    const words = [process.execPath, builtPath('bin/pod-network.ts'), API_HOST, podIp];
    const holder = spawn(bwrap, [...HOLDER_OPTIONS, '--', ...words], {
      cwd: '/',
      env: {},
      // Ctrl-C must not reach it before the server has stopped the containers.
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#holder = holder;
    let complaint = '';
    holder.stderr?.on('data', (chunk: Buffer) => (complaint += chunk.toString()));
    holder.on('error', (error) => (complaint += error.message));
    this.ended = new Promise((resolve) => holder.once('close', resolve)).then(() =>
      this.#release(),
    );
    this.ready = new Promise((resolve, reject) => {
      void this.ended.then(() => reject(new Error(complaint.trim() || 'bwrap has exited')));
      holder.on('message', (message: HolderMessage, handle) => {
        if (message.kind === 'ready' || message.kind === 'https') {
          const listener = handle as Server;
          this.#listeners.set(message.kind, listener);
          listener.on('connection', (socket) => this.#relay(socket, apiAddress()));
          if (message.kind === 'ready') resolve(message);
        } else {
          const result = message.kind === 'failed' ? message.code : (handle as Socket | undefined);
          this.#pending.get(message.id)?.(result ?? 'ECONNRESET');
        }
      });
    });
  }

  /** Leaves port 443 to a container that has it. The API server's names then lead nowhere. */
  vacate(ports: readonly number[]): void {
    if (ports.includes(443)) this.#listeners.get('https')?.close();
  }

  /** Connects to a port on the Pod's loopback interface. */
  async connect(port: number): Promise<Socket> {
    await this.ready;
    const id = ++this.#lastId;
    const result = await new Promise<Socket | string>((resolve) => {
      this.#pending.set(id, resolve);
      this.#holder.send({ id, port } satisfies ConnectRequest, (error) => {
        if (error !== null) resolve('ECONNREFUSED');
      });
    });
    this.#pending.delete(id);
    if (typeof result !== 'string') return this.#own(result);
    throw Object.assign(new Error(`connect ${result} 127.0.0.1:${port}`), { code: result });
  }

  /** Ends the holder and all connections. */
  close(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#holder;
    // The whole group: just after its start, the holder would not end with bubblewrap.
    if (pid !== undefined && exitCode === null && signalCode === null) sendSignal(-pid, 'SIGKILL');
    return this.ended;
  }

  #relay(inner: Socket, address: string): void {
    const outer = connect({ ...(parseAddress(address) as HostPort), noDelay: true });
    pipeline(this.#own(inner), this.#own(outer), inner, () => undefined);
  }

  #own(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.setNoDelay().once('close', () => this.#sockets.delete(socket));
  }

  #release(): void {
    for (const listener of this.#listeners.values()) listener.close();
    for (const socket of this.#sockets) socket.destroy();
    for (const settle of this.#pending.values()) settle('ECONNREFUSED');
  }
}
