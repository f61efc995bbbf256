/**
 * Keeps a plaintext port, and the links that are dialled from it, to this process's user and root
 * (N14). The system says who owns the other end, so the wire is the same as without the guard.
 * Nothing is served or sent before that is known, and a doubt is a refusal.
 */
import type { Server, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { backoff } from '../../../backoff';
import { failConnection } from '../../../http/contain-faults';
import type { Logger } from '../../../ports/logger';
import { formatAddress, isLoopback, plainIp } from '../address';
import { nodeError } from '../../errors';
import { refuseConnection } from '../ws-refusal';
import { LsofTable } from './lsof-table';
import { ProcTable } from './proc-table';
import { OwnerLookups, socketName, type SocketTable } from './socket-table';

export interface SameUserOptions {
  /** How to do without the guard, as a short clause in the imperative. */
  readonly remedy: string;
  /** Lets a dial pass if its host has resolved to an address beyond loopback. */
  readonly dialsOtherHosts?: boolean;
  /** Admits all users on a system that cannot tell them apart, in place of failing. */
  readonly isOptional?: boolean;
  /** Is told of refused connections. */
  readonly logger?: Pick<Logger, 'warn'> | undefined;
  /** Default: that of this platform. */
  readonly table?: SocketTable;
}

/** Who has the other end of a connection. */
type Verdict =
  | { readonly kind: 'trusted' | 'gone' }
  | { readonly kind: 'stranger'; readonly uid: number }
  | { readonly kind: 'unknown'; readonly cause: string };

const ROOT_UID = 0;
/** A socket that this many reads of the table have missed is not in it. */
const MISSES_MAX = 4;
const RETRY_MS = { first: 5, max: 500 };
const LOG_INTERVAL_MS = 10_000;

export class SameUserGuard {
  readonly #options: SameUserOptions;
  readonly #table: SocketTable;
  readonly #lookups: OwnerLookups;
  /** The user ID that has passed the table's `requireUsable`. */
  #usableFor: number | undefined;
  #isOff = false;
  #nextLogMs = -Infinity;

  constructor(options: SameUserOptions) {
    this.#options = options;
    const isLinux = process.platform === 'linux';
    this.#table = options.table ?? (isLinux ? new ProcTable() : new LsofTable());
    this.#lookups = new OwnerLookups(this.#table);
  }

  /** Fails the start of a listener that would have to refuse everyone. */
  async requireUsable(address: string): Promise<void> {
    await this.#ownUid().catch((cause: unknown) => {
      this.#isOff = this.#options.isOptional === true;
      if (this.#isOff) return;
      const why = `Cannot keep other local users from ${address} (${(cause as Error).message})`;
      const options = { cause, details: { address } };
      throw nodeError('NETWORK_ADDRESS_UNUSABLE', `${why}: ${this.#options.remedy}`, options);
    });
  }

  /** Screens a server's connections, ahead of the `connection` listeners that it has. */
  guard(server: Server): void {
    if (this.#isOff) return;
    const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    server.on('connection', (socket: Socket) => {
      socket.on('error', () => socket.destroy());
      this.#judge(socket)
        .then(async (verdict) => {
          const isOpen = verdict.kind !== 'gone' && (await isConnected(socket));
          if (!isOpen || !server.listening) socket.destroy();
          else if (verdict.kind === 'trusted')
            for (const each of listeners) each.call(server, socket);
          else this.#refuse(socket, verdict);
        })
        .catch((error: unknown) => failConnection(socket, error));
    });
  }

  /** Says why a connection that this process has opened must not be used, if so. */
  async checkDialled(socket: Socket): Promise<string | undefined> {
    const { remedy, dialsOtherHosts } = this.#options;
    if (dialsOtherHosts === true && leavesLoopback(socket)) return undefined;
    const address = formatAddress({
      host: socket.remoteAddress ?? '',
      port: socket.remotePort ?? 0,
    });
    const refuse = (reason: string): string => {
      this.#log({ reason, address });
      return reason;
    };
    const verdict = await this.#judge(socket);
    switch (verdict.kind) {
      case 'trusted':
        return undefined;
      case 'gone':
        return 'connection closed unexpectedly';
      case 'stranger':
        return refuse(
          `another user (uid ${verdict.uid}) listens there: stop that program, run all members ` +
            `as one user, or ${remedy}`,
        );
      case 'unknown':
        return refuse(`cannot tell which user listens there (${verdict.cause}): ${remedy}`);
    }
  }

  async #judge(socket: Socket): Promise<Verdict> {
    const name = otherEndOf(socket);
    if (name === undefined) return { kind: 'gone' };
    try {
      const ownUid = await this.#ownUid();
      let misses = 0;
      // The dialler's timeout ends the wait for a listener that never accepts.
      for (let attempt = 0; !socket.destroyed; attempt++) {
        const owner = await this.#lookups.ownerOf(name);
        if (owner === ownUid || owner === ROOT_UID) return { kind: 'trusted' };
        if (typeof owner === 'number') return { kind: 'stranger', uid: owner };
        if (owner === 'closed') break;
        if (owner === undefined) misses += 1;
        if (misses === MISSES_MAX) return { kind: 'unknown', cause: 'its socket is not listed' };
        await sleep(backoff(RETRY_MS, attempt));
      }
      return { kind: 'gone' };
    } catch (error) {
      return { kind: 'unknown', cause: (error as Error).message };
    }
  }

  /** Asked each time, because a program may give up root after it has begun to listen. */
  async #ownUid(): Promise<number> {
    const uid = process.geteuid?.();
    if (uid === undefined) throw new Error('this platform has no user IDs');
    if (this.#usableFor !== uid) await this.#table.requireUsable(uid);
    this.#usableFor = uid;
    return uid;
  }

  #refuse(socket: Socket, verdict: Verdict): void {
    const { remedy } = this.#options;
    const who = verdict.kind === 'stranger' ? `uid ${verdict.uid}` : 'an unknown user';
    const owner = `uid ${String(this.#usableFor)}`;
    const reason = `this store admits only ${owner}, not ${who}: run as that user, or ${remedy}`;
    refuseConnection(socket, reason);
    this.#log({ reason, ...(verdict.kind === 'unknown' && { cause: verdict.cause }) });
  }

  #log(fields: Readonly<Record<string, string>>): void {
    if (performance.now() < this.#nextLogMs) return;
    this.#nextLogMs = performance.now() + LOG_INTERVAL_MS;
    this.#options.logger?.warn('refused a connection', fields);
  }
}

function leavesLoopback({ remoteAddress }: Socket): boolean {
  if (remoteAddress === undefined) return false;
  return !isLoopback(formatAddress({ host: plainIp(remoteAddress), port: 0 }));
}

/** Undefined if the connection has been reset. */
function otherEndOf(socket: Socket): string | undefined {
  const { localAddress, localPort, remoteAddress, remotePort } = socket;
  if (localAddress === undefined || localPort === undefined) return undefined;
  if (remoteAddress === undefined || remotePort === undefined) return undefined;
  return socketName(
    { host: remoteAddress, port: remotePort },
    { host: localAddress, port: localPort },
  );
}

/**
 * A client can send a request and reset its connection. The table may then show a later socket at
 * the same port. An empty write fails after a reset, even while input is still unread.
 */
function isConnected(socket: Socket): Promise<boolean> {
  if (socket.readableEnded) return Promise.resolve(false);
  return new Promise((resolve) => socket.write('', (error) => resolve(!error)));
}
