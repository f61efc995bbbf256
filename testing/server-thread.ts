/**
 * The worker thread that runs a test's servers. All servers share one thread and its compiled
 * code; it ends with the last of them. Forks alone do not keep the process alive.
 */
import type { KeelsonOptions } from './options';
import { KitThread } from './kit-thread';
import type { ServerCalls } from './worker/protocol';

/** What the test's side knows of one server. */
export interface Reservation {
  readonly log: KeelsonOptions['log'];
  readonly isFork: boolean;
}

/** The test's side of the thread. */
export class ServerThread extends KitThread<ServerCalls> {
  static #current: ServerThread | undefined;
  /** By id. */
  readonly #servers = new Map<number, Reservation>();
  #lastId = 0;

  /** The running thread, or a new one. The caller must {@link ServerThread.reserve} at once. */
  static current(): ServerThread {
    if (ServerThread.#current?.failure !== undefined) ServerThread.#current = undefined;
    return (ServerThread.#current ??= new ServerThread());
  }

  private constructor() {
    super('kit-server', (id, line) => this.#servers.get(id)?.log?.(line));
    // Node loads its fetch classes on first access, which takes 30 ms. This thread is idle now.
    Reflect.get(globalThis, 'Response');
  }

  /** Returns the id for a new server. The thread runs until that is released. */
  reserve(server: Reservation): number {
    this.#servers.set(++this.#lastId, server);
    if (!server.isFork) this.keepProcessAlive(true);
    return this.#lastId;
  }

  /** After the last server, resolves when the thread has ended. */
  async release(id: number): Promise<void> {
    this.#servers.delete(id);
    this.keepProcessAlive([...this.#servers.values()].some(({ isFork }) => !isFork));
    if (this.#servers.size > 0) return;
    if (ServerThread.#current === this) ServerThread.#current = undefined;
    await this.exit();
  }
}
