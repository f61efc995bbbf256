/** The signal of a call, which aborts when its caller disconnects or its `grpc-timeout` passes. */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Call } from './implementation';
import { GrpcError } from './status';
import { parseTimeoutMs } from './timeout';

/** The longest that a timer waits. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const GONE = new GrpcError('cancelled', 'context canceled');

/** The abort signal of a call. It is created lazily, since most calls end before any abort. */
export class CallSignal {
  readonly #controller = new AbortController();
  readonly #cancelDeadline: Cancel | undefined;

  constructor(clock: Clock, metadata: Call<never>['metadata'], isClosed: boolean) {
    const timeoutMs = parseTimeoutMs(String(metadata['grpc-timeout']));
    if (isClosed) this.close();
    else if (timeoutMs !== undefined) {
      this.#cancelDeadline = clock.after(Math.min(timeoutMs, TIMEOUT_MS_MAX), () =>
        this.#controller.abort(new GrpcError('deadlineExceeded', 'context deadline exceeded')),
      );
    }
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** The call is over. */
  close(): void {
    this.#cancelDeadline?.();
    this.#controller.abort(GONE);
  }
}
