/** The last requests of the store's clients, without their values. */
import { BOOLEAN, checkArgument, OBJECT } from '../../../base/arguments/check-fields';
import { plainKey } from '../../../base/encoding/key-text';
import type { StoreRequest, StoreRequestFilter, StoreRequestSubject } from '../contract';
import type { Served } from '../messages';
import type { Subject } from '../subject';
import { Matcher } from './spec';

/** How many requests are kept. */
export const REQUESTS_KEPT = 5000;

/** One request, which is updated while it runs. */
export class LoggedRequest {
  readonly subject: Subject;
  readonly timeMs: number;
  readonly faults: string[] = [];
  outcome = 'pending';
  revision: number | undefined;

  constructor(subject: Subject, timeMs: number) {
    this.subject = subject;
    this.timeMs = timeMs;
  }

  get shown(): StoreRequestSubject {
    const { client, operation, ranges } = this.subject;
    return { client, operation, key: ranges[0] === undefined ? '' : plainKey(ranges[0].start) };
  }

  /** Records what the store did, and what the client is told. */
  settle({ result, failure }: Pick<Served, 'result' | 'failure'>): void {
    const served = result?.kind === 'keys' ? result.result : result;
    if (served !== undefined && 'revision' in served) this.revision = served.revision;
    if (failure !== undefined || served === undefined) this.outcome = failure?.code ?? 'unknown';
    else this.outcome = 'succeeded' in served && !served.succeeded ? 'compare-failed' : 'ok';
  }
}

/** A ring of requests. */
export class RequestLog {
  readonly #ring: LoggedRequest[] = [];
  #count = 0;

  add(request: LoggedRequest): void {
    this.#ring[this.#count++ % REQUESTS_KEPT] = request;
  }

  /** The requests that fit the filter, oldest first. */
  select(filter: StoreRequestFilter = {}): StoreRequest[] {
    checkArgument('requests', 'filter', filter, OBJECT);
    const { faulted, ...match } = filter;
    if (faulted !== undefined) checkArgument('requests', 'faulted', faulted, BOOLEAN);
    const matcher = new Matcher(match);
    const oldest = this.#count % REQUESTS_KEPT;
    return [...this.#ring.slice(oldest), ...this.#ring.slice(0, oldest)]
      .filter(
        ({ subject, faults }) => matcher.matches(subject) && faulted !== (faults.length === 0),
      )
      .map(({ timeMs, shown, outcome, revision, faults }) => {
        return { timeMs, ...shown, outcome, revision, faults: [...faults] };
      });
  }
}
