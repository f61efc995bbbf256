/** Finds a client that keeps watching from a resourceVersion that it was told is too old. */
import { ExpiredStarts } from '../../../base/findings/expired-starts';
import { clipped, times } from '../../../base/findings/wording';
import type { Detector, DetectorScope, SeenExchange } from './detector';
import { clientKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';

export class ExpiredWatches implements Detector {
  readonly #starts = new ExpiredStarts();
  #hasExpired = false;

  onExchange(
    { sighting, verb, query, status, startMs, endMs }: SeenExchange,
    scope: DetectorScope,
  ): void {
    const start = clipped(query.get('resourceVersion') ?? '');
    // A new list may have the same resourceVersion, and a watch with initial events is a list.
    if (verb === 'list' || query.get('sendInitialEvents') === 'true') {
      if (this.#hasExpired) this.#starts.forgive(keyOf(sighting()));
      return;
    }
    if (verb !== 'watch' || status !== 410 || start === '' || start === '0') return;
    this.#hasExpired = true;
    const seen = sighting();
    const text = `watch from ${start}: 410 Expired`;
    const watch = { start, sentMs: startMs, toldMs: endMs, text };
    const expired = this.#starts.onExpired(keyOf(seen), watch);
    if (expired === undefined) return;
    const { client, target } = seen;
    const what = `watch ${targetName(target)} from the expired resourceVersion ${start}`;
    scope.findings.report(keyOf(seen), {
      kind: 'compacted-watch-repeated',
      message: `${clientName(client)} tried ${times(expired.count)} to ${what}.`,
      remedy: "After a 410, list again, and watch from the list's resourceVersion.",
      clients: [client],
      ...target,
      field: '',
      count: expired.count,
      timeMs: Math.floor(endMs),
      evidence: expired.evidence,
    });
  }
}

function keyOf({ client, target }: Sighting): string {
  return `${clientKey(client)}\0${target.resource}`;
}
