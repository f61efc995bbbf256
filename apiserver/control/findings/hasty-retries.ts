/** Finds a client that repeats a request at once, again and again, while the server fails it. */
import { RetryRuns } from '../../../base/findings/retry-runs';
import { clipped, seconds, times } from '../../../base/findings/wording';
import type { Detector, DetectorScope, SeenExchange } from './detector';
import { sightingKey } from './sighting';
import { clientName, targetName } from './wording';

/** A work queue pauses for each object, but its objects can all fail at the same request. */
const RUN_MIN = 1000;

/** Only the server's failures count: scripts poll for a 404, and a 409 is retried at once. */
export class HastyRetries implements Detector {
  readonly #runs = new RetryRuns();
  #hasFailures = false;

  onExchange(
    { sighting, query, status, startMs, endMs }: SeenExchange,
    scope: DetectorScope,
  ): void {
    const isFailure = status === 429 || status >= 500;
    this.#hasFailures ||= isFailure;
    if (!this.#hasFailures) return;
    const seen = sighting();
    const { client, target, action, timeMs } = seen;
    // Creates without a name may all be different.
    if (action === 'create' && target.name === '') return;
    const selectors = ['labelSelector', 'fieldSelector', 'shardSelector'].map((it) =>
      clipped(query.get(it) ?? ''),
    );
    const key = [sightingKey(seen), action, ...selectors].join('\0');
    if (!isFailure) {
      this.#runs.onSuccess(key);
      return;
    }
    this.#runs.onRequest(key, startMs);
    const run = this.#runs.onFailure(key, endMs, `${action}: ${status}`);
    if (run === undefined || run.count < RUN_MIN) return;
    const often = `${times(run.count)} in ${seconds(run.durationMs)}`;
    const what = `a failing ${action} of ${targetName(target)}`;
    scope.findings.report(key, {
      kind: 'retry-without-pause',
      message: `${clientName(client)} sent ${what} ${often}, without a pause.`,
      remedy: 'Wait before each retry, and longer after each failure.',
      clients: [client],
      ...target,
      field: '',
      count: run.count,
      timeMs,
      evidence: run.evidence,
    });
  }
}
