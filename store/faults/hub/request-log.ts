/** The last requests of the store's clients, without their values. */
import { BOOLEAN, checkArgument, OBJECT, type Rule } from '../../../base/arguments/check-fields';
import { plainKey } from '../../../base/encoding/key-text';
import type { StoreRequest, StoreRequestFilter, StoreRequestSubject } from '../contract';
import type { Served } from '../messages';
import type { Subject } from '../subject';
import { Matcher } from './spec';

/** How many requests are kept. */
export const REQUESTS_KEPT = 5000;

const WHOLE: Rule = {
  expected: 'a whole number',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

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
    const { faulted, after = 0, limit = REQUESTS_KEPT, ...match } = filter;
    if (faulted !== undefined) checkArgument('requests', 'faulted', faulted, BOOLEAN);
    checkArgument('requests', 'after', after, WHOLE);
    checkArgument('requests', 'limit', limit, WHOLE);
    const matcher = new Matcher(match);
    const newestFirst: StoreRequest[] = [];
    const lastOmitted = Math.max(after, this.#count - REQUESTS_KEPT);
    for (let id = this.#count; id > lastOmitted && newestFirst.length < limit; id--) {
      const request = this.#ring[(id - 1) % REQUESTS_KEPT] as LoggedRequest;
      const { subject, timeMs, outcome, revision, faults } = request;
      if (!matcher.matches(subject) || faulted === (faults.length === 0)) continue;
      newestFirst.push({ id, timeMs, ...request.shown, outcome, revision, faults: [...faults] });
    }
    return newestFirst.reverse();
  }
}
