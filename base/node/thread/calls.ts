/** Calls of methods in another thread or process, whatever carries their messages. */
import type { Call, Methods, Outcome } from './messages';

/** The calling side. */
export class Caller<Calls extends Methods<Calls>> {
  /** Why the other side has ended; undefined while it runs. */
  failure: Error | undefined;
  readonly #send: (call: Call) => void;
  readonly #pending = new Map<number, (outcome: Outcome) => void>();
  #lastCallId = 0;

  constructor(send: (call: Call) => void) {
    this.#send = send;
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  async call<Method extends keyof Calls & string>(
    method: Method,
    ...args: Parameters<Calls[Method]>
  ): Promise<Awaited<ReturnType<Calls[Method]>>> {
    if (this.failure !== undefined) throw this.failure;
    const callId = ++this.#lastCallId;
    this.#send({ callId, method, args });
    const outcome = await new Promise<Outcome>((resolve) => this.#pending.set(callId, resolve));
    this.#pending.delete(callId);
    if (outcome.kind === 'result') return outcome.value as Awaited<ReturnType<Calls[Method]>>;
    // A new error, whose stack leads to the caller.
    throw new Error(outcome.error.message, { cause: outcome.error });
  }

  settle(outcome: Outcome): void {
    this.#pending.get(outcome.callId)?.(outcome);
  }

  /** Rejects the pending calls, and all later ones. */
  fail(cause: Error): void {
    const error = (this.failure ??= cause);
    for (const [callId, settle] of this.#pending) settle({ kind: 'error', callId, error });
  }
}

/** Runs a call on `host`, and sends its outcome. It never rejects. */
export async function serveCall(
  host: object,
  { callId, method, args }: Call,
  send: (outcome: Outcome) => void,
): Promise<void> {
  try {
    const run = Reflect.get(host, method) as (...all: readonly unknown[]) => unknown;
    send({ kind: 'result', callId, value: await run.call(host, ...args) });
  } catch (error) {
    send({
      kind: 'error',
      callId,
      error: error instanceof Error ? error : new Error(String(error)),
    });
  }
}
