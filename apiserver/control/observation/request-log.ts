/** The most recent requests of one API server. Always on, so adding an entry must be cheap. */
import type { Work } from '../../../base/async/scheduler';
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import { textAt } from '../../machinery/fields';
import { isJsonArray } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import type { LoggedRequest, RequestPage, RequestSubject } from '../inspection/contract';
import { subjectOf } from '../subject';
import { CONNECTION_RESET, failureOf } from './failure';

/** About 1.5 MB with typical entries. */
export const REQUEST_LOG_ENTRIES_MAX = 5000;
const FIELD_LENGTH_MAX = 256;
const MESSAGE_LENGTH_MAX = 1024;
const SEPARATOR = '\0';

/** The fields in {@link Entry.text}, in order. The optional ones are empty if absent. */
const SUBJECT_FIELDS = [
  'user',
  'userAgent',
  'verb',
  'path',
  'group',
  'resource',
  'subresource',
  'namespace',
  'name',
] as const;
const OPTIONAL_FIELDS = ['resourceVersion', 'impersonator', 'failure', 'reason', 'message'];

interface Entry extends Pick<
  LoggedRequest,
  'timeMs' | 'latencyMs' | 'status' | 'servedFrom' | 'revision' | 'conditional' | 'faults'
> {
  /** All strings, copied into one: a substring would keep the request's URL or body alive. */
  readonly text: string;
}

/** A ring of entries. */
export class RequestLog {
  readonly #clock: Clock;
  /** Two processes may start in one millisecond, but have not run for the same time. */
  readonly #id: string;
  #entries: Entry[] = [];
  #lastId = 0;
  /** The last id before the log was cleared. */
  #baseId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#id = `${clock.wallMs()}+${clock.monotonicMs()}`;
  }

  add(context: RequestContext, status: number, latencyMs: number): void {
    const { record, request } = context;
    const failure = failureOf(context, status);
    const subject = subjectOf(context);
    const texts = SUBJECT_FIELDS.map((field) => clip(subject[field]));
    texts.push(clip(request.query.get('resourceVersion') ?? ''));
    texts.push(clip((record.impersonatedUser && record.user?.name) ?? ''));
    if (failure !== undefined) {
      texts.push(failure.failure, clip(failure.reason), clip(failure.message, MESSAGE_LENGTH_MAX));
    }
    this.#entries[this.#slotOf(++this.#lastId)] = {
      text: texts.join(SEPARATOR),
      timeMs: this.#clock.wallMs(),
      latencyMs: Math.round(latencyMs * 100) / 100,
      status: failure?.reason === CONNECTION_RESET ? 0 : status,
      servedFrom: record.servedFrom,
      revision: record.revision,
      conditional: hasPrecondition(record.requestObject) || undefined,
      faults: record.faults,
    };
  }

  /** The entries whose id is above `after`, as retained at the first step. */
  *read(after = 0): Work<RequestPage> {
    // A cursor from the future is from before a restart.
    const wanted = Math.max(after > this.#lastId ? 0 : after, this.#baseId);
    const start = Math.max(wanted, this.#lastId - REQUEST_LOG_ENTRIES_MAX);
    const cursor = this.#lastId;
    const entries: Entry[] = [];
    for (let id = start + 1; id <= cursor; id++)
      entries.push(this.#entries[this.#slotOf(id)] as Entry);
    const items: LoggedRequest[] = [];
    for (const [index, entry] of entries.entries()) {
      items.push(decode(start + 1 + index, entry));
      yield;
    }
    return { items, log: this.#id, cursor, dropped: start - wanted };
  }

  clear(): void {
    this.#entries = [];
    this.#baseId = this.#lastId;
  }

  #slotOf(id: number): number {
    return (id - this.#baseId - 1) % REQUEST_LOG_ENTRIES_MAX;
  }
}

/** Whether the body of an update, a patch or a delete names the resourceVersion that it expects. */
function hasPrecondition(body: Json | undefined): boolean {
  if (isJsonArray(body)) {
    return body.some((operation) => textAt(operation, 'path') === '/metadata/resourceVersion');
  }
  return ['metadata', 'preconditions'].some((at) => textAt(body, at, 'resourceVersion') !== '');
}

/** Clients choose these strings. */
function clip(value: string, lengthMax = FIELD_LENGTH_MAX): string {
  const short = value.length > lengthMax ? `${value.slice(0, lengthMax)}...` : value;
  return short.includes(SEPARATOR) ? short.replaceAll(SEPARATOR, '\ufffd') : short;
}

function decode(id: number, { text, ...outcome }: Entry): LoggedRequest {
  const values = text.split(SEPARATOR);
  const fields = [
    ...SUBJECT_FIELDS.map((field) => [field, values.shift()]),
    ...OPTIONAL_FIELDS.map((field) => [field, values.shift() || undefined]),
  ];
  return { id, ...(Object.fromEntries(fields) as RequestSubject), ...outcome };
}
