/** What all parts of a cluster's handle share: the thread, and the end of the cluster. */
import type { KitThread } from '../../kit-thread';
import type { ClusterHost } from '../cluster-host';
import type { LiveServer } from './live-server';

/** One cluster, from the test's side. */
export class Session {
  readonly thread: KitThread<ClusterHost>;
  /** Undefined without API servers. */
  live: LiveServer | undefined;
  /** As the last fault or repair has left them. */
  replicas: readonly string[] = [];
  readonly #cleanups: (() => unknown)[] = [];
  readonly #clients: AsyncDisposable[] = [];
  #stopping: Promise<void> | undefined;

  constructor(thread: KitThread<ClusterHost>) {
    this.thread = thread;
  }

  get isStopped(): boolean {
    return this.#stopping !== undefined;
  }

  /** Throws if the cluster was stopped. */
  readonly checkRunning = (method: string): void => {
    if (!this.isStopped) return;
    throw new Error(`${method}() was called after stop(): this keelson cluster is stopped`);
  };

  /** Runs a fault or a repair. The handle's own calls leave `victim` first. */
  async during<Result>(change: () => Promise<Result>, victim?: string): Promise<Result> {
    try {
      return await (this.live?.during(change, victim) ?? change());
    } finally {
      // This fails only once the cluster is stopped.
      this.replicas = await this.thread.call('replicas').catch(() => this.replicas);
    }
  }

  /** Closes a client at the stop, before the processes end. */
  own(client: AsyncDisposable): void {
    this.#clients.push(client);
  }

  /** Runs `cleanup` when the processes have ended. */
  afterStop(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  /** Idempotent. */
  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<void> {
    try {
      await Promise.all(this.#clients.map(async (client) => client[Symbol.asyncDispose]()));
    } finally {
      await this.thread.call('stop').finally(async () => {
        await this.thread.exit();
        for (const cleanup of this.#cleanups) await cleanup();
      });
    }
  }
}
