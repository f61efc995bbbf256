/**
 * The worker thread that runs a test's servers. There they keep real timers, and respond while the
 * test blocks. All servers share one thread and its compiled code; it ends with the last of them.
 */
import { Worker } from 'node:worker_threads';
import { builtPath } from '../base/node/package-info';
import type { KeelsonOptions } from './options';
import type { Call, Reply, ServerCalls } from './worker/protocol';

type Outcome = { readonly value: unknown } | { readonly error: Error };

/** The test's side of the thread. It uses no timer, since the test may have faked them. */
export class ServerThread {
  static #current: ServerThread | undefined;
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, (outcome: Outcome) => void>();
  /** The log of each server, by id. */
  readonly #servers = new Map<number, KeelsonOptions['log']>();
  #lastId = 0;
  #failure: Error | undefined;

  /** The running thread, or a new one. The caller must {@link ServerThread.reserve} at once. */
  static current(): ServerThread {
    return (ServerThread.#current ??= new ServerThread());
  }

  private constructor() {
    // The test runner's loaders, mocks and coverage are not for the server.
    const env = { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' };
    this.#worker = new Worker(builtPath('testing/worker/entry.ts'), { execArgv: [], env });
    this.#worker.on('message', (reply: Reply) => this.#receive(reply));
    this.#worker.on('error', (cause) => {
      this.#fail(new Error(`The keelson server crashed: ${cause.message}`, { cause }));
    });
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', () => {
        this.#fail(new Error('The keelson server was stopped'));
        resolve();
      });
    });
  }

  /** Why the thread has ended; undefined while it runs. */
  get failure(): Error | undefined {
    return this.#failure;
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
    this.#retire();
    this.#worker.postMessage('exit');
    await this.#exited;
  }

  async call<Method extends keyof ServerCalls>(
    method: Method,
    ...args: Parameters<ServerCalls[Method]>
  ): Promise<Awaited<ReturnType<ServerCalls[Method]>>> {
    if (this.#failure !== undefined) throw this.#failure;
    const callId = ++this.#lastId;
    this.#worker.postMessage({ callId, method, args } satisfies Call);
    const outcome = await new Promise<Outcome>((resolve) => this.#pending.set(callId, resolve));
    this.#pending.delete(callId);
    // A new error, whose stack leads to the test.
    if ('error' in outcome) throw new Error(outcome.error.message, { cause: outcome.error });
    return outcome.value as Awaited<ReturnType<ServerCalls[Method]>>;
  }

  #receive(reply: Reply): void {
    if (reply.kind === 'log') this.#servers.get(reply.serverId)?.(reply.line);
    else this.#pending.get(reply.callId)?.(reply);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#retire();
    for (const settle of this.#pending.values()) settle({ error: this.#failure });
  }

  #retire(): void {
    if (ServerThread.#current === this) ServerThread.#current = undefined;
  }
}
