/**
 * The worker thread that runs a test's servers. All servers share one thread and its compiled
 * code; it ends with the last of them.
 */
import { builtPath } from '../base/node/package-info';
import type { KeelsonOptions } from './options';
import { CallThread } from './thread/call-thread';
import type { ServerCalls } from './worker/protocol';

/** The test's side of the thread. */
export class ServerThread extends CallThread<ServerCalls> {
  static #current: ServerThread | undefined;
  /** The log of each server, by id. */
  readonly #servers = new Map<number, KeelsonOptions['log']>();
  #lastId = 0;

  /** The running thread, or a new one. The caller must {@link ServerThread.reserve} at once. */
  static current(): ServerThread {
    if (ServerThread.#current?.failure !== undefined) ServerThread.#current = undefined;
    return (ServerThread.#current ??= new ServerThread());
  }

  private constructor() {
    super(builtPath('testing/worker/entry.ts'), (id, line) => this.#servers.get(id)?.(line));
    // Node loads its fetch classes on first access, which takes 30 ms. This thread is idle now.
    Reflect.get(globalThis, 'Response');
  }

  /** Returns the id for a new server. The thread runs until that is released. */
  reserve(log: KeelsonOptions['log']): number {
    this.#servers.set(++this.#lastId, log);
    return this.#lastId;
  }

  /** After the last server, resolves when the thread has ended. */
  async release(id: number): Promise<void> {
    this.#servers.delete(id);
    if (this.#servers.size > 0) return;
    if (ServerThread.#current === this) ServerThread.#current = undefined;
    await this.exit();
  }
}
