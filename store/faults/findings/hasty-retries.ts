/** Finds a client that repeats a failed request at once, again and again. */
import { RecentTable } from '../../../base/findings/recent-table';
import { RetryRuns } from '../../../base/findings/retry-runs';
import { seconds, times } from '../../../base/findings/wording';
import type { StoreFinding } from '../contract';
import type { SeenFailure } from '../sighting';
import type { Detector, SeenRequest, SeenResponse, SeenWatch } from './detector';
import { digest, showKey, showSpan, spanId, toSpan, type Span } from './keys';
import { Longest } from './report';

const WRITE_IDS_MAX = 2000;
const PENDING_MAX = 10_000;

interface Attempt {
  /** Equal for equal requests of one client. */
  readonly id: string;
  readonly client: string;
  readonly operation: string;
  readonly span: Span | undefined;
}

/** The `retry-without-pause` detector. A lost comparison is a result, and so ends a run. */
export class HastyRetries implements Detector {
  readonly #runs = new RetryRuns();
  readonly #writeIds = new RecentTable<string, true>(WRITE_IDS_MAX);
  readonly #pending = new RecentTable<number, Attempt>(PENDING_MAX);
  readonly #found = new Longest();

  onRequest(request: SeenRequest): void {
    const { writeId } = request;
    // The native client's own repetition.
    if (writeId !== undefined && this.#writeIds.has(writeId)) return;
    if (writeId !== undefined) this.#writeIds.set(writeId, true);
    const attempt = attemptOf(request);
    this.#pending.set(request.id, attempt);
    this.#runs.onRequest(attempt.id, request.timeMs);
  }

  onResponse({ request, failure, timeMs }: SeenResponse): void {
    if (request.call.kind !== 'watch') this.#end(request.id, failure, timeMs);
  }

  /** After a compaction, it is right to read and watch again at once. */
  onWatchEnded({ id }: SeenWatch, failure: SeenFailure | undefined, timeMs: number): void {
    this.#end(id, failure?.code === 'STORE_COMPACTED' ? undefined : failure, timeMs);
  }

  findings(): StoreFinding[] {
    return this.#found.all();
  }

  #end(requestId: number, failure: SeenFailure | undefined, timeMs: number): void {
    const attempt = this.#pending.get(requestId);
    if (attempt === undefined) return;
    this.#pending.delete(requestId);
    const { id, client, operation, span } = attempt;
    // A real timeout paces its retry. Only an injected one comes at once.
    if (failure === undefined || failure.outcome === 'unknown') {
      this.#runs.onSuccess(id);
      return;
    }
    const what = span === undefined ? operation : `${operation} of ${showSpan(span)}`;
    const run = this.#runs.onFailure(id, timeMs, `${what}: ${failure.code}`);
    if (run === undefined) return;
    const often = `${times(run.count)} in ${seconds(run.durationMs)}`;
    this.#found.report(`${client}\0${what}`, {
      kind: 'retry-without-pause',
      client,
      key: showKey(span?.start ?? ''),
      message: `${client} sent a failing ${what} ${often}, without a pause.`,
      remedy: 'Wait before each retry, and longer after each failure.',
      count: run.count,
      timeMs,
      evidence: run.evidence,
    });
  }
}

function attemptOf({ client, operation, call, steps }: SeenRequest): Attempt {
  const spans = steps.map(({ operation: it }) => toSpan(it.kind === 'put' ? it : it.range));
  if (call.kind === 'watch') spans.push(toSpan(call.range));
  const values = steps.map(({ operation: it }) => (it.kind === 'put' ? digest(it.value) : ''));
  const parts = [client, operation, 'leaseId' in call && call.leaseId, spans.map(spanId), values];
  return { id: digest(parts.join('\0')), client, operation, span: spans[0] };
}
