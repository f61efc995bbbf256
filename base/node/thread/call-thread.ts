/** Calls methods in a worker thread, which keeps real timers and runs while the test blocks. */
import type { Worker } from 'node:worker_threads';
import { describeWithCauses } from '../../thrown';
import { startThread } from '../process/inheritance';
import { Caller } from './calls';
import type { Methods, Reply } from './messages';

/** The test's side of the thread. It uses no timer, since the test may have faked them. */
export class CallThread<Calls extends Methods<Calls>> {
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #caller = new Caller<Calls>((call) => this.#worker.postMessage(call));
  #keepsProcessAlive = true;

  /** `script` calls `serveCalls`. */
  constructor(script: string, log?: (serverId: number, line: string) => void, workerData?: string) {
    this.#worker = startThread(script, { workerData });
    this.#worker.on('message', (reply: Reply) => {
      if (reply.kind === 'log') log?.(reply.serverId, reply.line);
      else this.#caller.settle(reply);
    });
    this.#worker.on('error', (cause) => {
      this.#caller.fail(
        new Error(`The keelson server crashed: ${describeWithCauses(cause)}`, { cause }),
      );
    });
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', () => {
        this.#caller.fail(new Error('The keelson server was stopped'));
        resolve();
      });
    });
  }

  /** Why the thread has ended; undefined while it runs. */
  get failure(): Error | undefined {
    return this.#caller.failure;
  }

  async call<Method extends keyof Calls & string>(
    method: Method,
    ...args: Parameters<Calls[Method]>
  ): Promise<Awaited<ReturnType<Calls[Method]>>> {
    const calling = this.#caller.call(method, ...args);
    this.#updateRef();
    try {
      return await calling;
    } finally {
      this.#updateRef();
    }
  }

  /** Resolves when the thread has ended. Pending calls reject. */
  exit(): Promise<void> {
    this.keepProcessAlive(true);
    this.#worker.postMessage('exit');
    return this.#exited;
  }

  /** Sets whether the thread keeps the process alive between calls. It does by default. */
  protected keepProcessAlive(keeps: boolean): void {
    this.#keepsProcessAlive = keeps;
    this.#updateRef();
  }

  #updateRef(): void {
    if (this.#keepsProcessAlive || this.#caller.isWaiting) this.#worker.ref();
    else this.#worker.unref();
  }
}
