/** Logs who has sent an invalid token. It is never given the token. */
import { TokenBucket } from './async/token-bucket';
import type { Clock } from './ports/clock';
import type { LogFields, Logger } from './ports/logger';

/** For all hosts together. */
const RATE = { burst: 20, perSecond: 1 };
/** A host that keeps trying must leave the others their lines. */
const HOST_INTERVAL_MS = 10_000;

/** Anyone can cause these lines, so their rate is bounded. The next line counts the rest. */
export class InvalidTokenLog {
  readonly #clock: Clock;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #bucket: TokenBucket;
  /** The time of each host's line, while it is recent. The rate bounds their number. */
  readonly #loggedMs = new Map<string, number>();
  #suppressed = 0;

  constructor(clock: Clock, logger: Pick<Logger, 'warn'>) {
    this.#clock = clock;
    this.#logger = logger;
    this.#bucket = new TokenBucket(clock, RATE);
  }

  /** `client` is an address, with or without a port. */
  note(client: string, fields: LogFields = {}): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [host, loggedMs] of this.#loggedMs) {
      if (nowMs - loggedMs >= HOST_INTERVAL_MS) this.#loggedMs.delete(host);
    }
    const host = client.replace(/^(\[.*\]|[^:]*|.*\..*):\d+$/, '$1');
    if (this.#loggedMs.has(host) || !this.#bucket.take()) {
      this.#suppressed += 1;
      return;
    }
    this.#loggedMs.set(host, nowMs);
    const suppressed = this.#suppressed > 0 && { suppressed: this.#suppressed };
    this.#suppressed = 0;
    this.#logger.warn('invalid token', { client, ...fields, ...suppressed });
  }
}
