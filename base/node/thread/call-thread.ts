/** Calls methods in a worker thread, which keeps real timers and runs while the test blocks. */
import { MessagePort, type ResourceLimits, type Worker } from 'node:worker_threads';
import { describeWithCauses } from '../../thrown';
import { startThread } from '../process/inheritance';
import type { Call, Methods, Reply } from './messages';

type CallResult = { readonly value: unknown } | { readonly error: Error };

/** The test's side of the thread. It uses no timer, since the test may have faked them. */
export class CallThread<Calls extends Methods<Calls>> {
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, (outcome: CallResult) => void>();
  #lastCallId = 0;
  #keepsProcessAlive = true;
  #failure: Error | undefined;

  /** `script` calls `serveCalls`. */
  constructor(
    script: string,
    log?: (serverId: number, line: string) => void,
    resourceLimits: ResourceLimits = {},
    workerData?: string,
  ) {
    this.#worker = startThread(script, { resourceLimits, workerData });
    this.#worker.on('message', (reply: Reply) => {
      if (reply.kind === 'log') log?.(reply.serverId, reply.line);
      else this.#pending.get(reply.callId)?.(reply);
    });
    this.#worker.on('error', (cause) => {
      this.#fail(new Error(`The keelson server crashed: ${describeWithCauses(cause)}`, { cause }));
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

  async call<Method extends keyof Calls & string>(
    method: Method,
    ...args: Parameters<Calls[Method]>
  ): Promise<Awaited<ReturnType<Calls[Method]>>> {
    if (this.#failure !== undefined) throw this.#failure;
    const callId = ++this.#lastCallId;
    const ports = (args as unknown[]).filter((each) => each instanceof MessagePort);
    this.#worker.postMessage({ callId, method, args } satisfies Call, ports);
    this.#worker.ref();
    const outcome = await new Promise<CallResult>((resolve) => this.#pending.set(callId, resolve));
    this.#pending.delete(callId);
    this.#updateRef();
    // A new error, whose stack leads to the test.
    if ('error' in outcome) throw new Error(outcome.error.message, { cause: outcome.error });
    return outcome.value as Awaited<ReturnType<Calls[Method]>>;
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
    if (this.#keepsProcessAlive || this.#pending.size > 0) this.#worker.ref();
    else this.#worker.unref();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const settle of this.#pending.values()) settle({ error: this.#failure });
  }
}
