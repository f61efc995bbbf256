/**
 * Finds a client that keeps restarting a watch, usually with a list each time. Lists alone are not
 * counted: tests and scripts poll with them. Suites with a watch per test also change objects.
 */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { clipped, seconds, times } from '../../../base/findings/wording';
import { Bursts, KEYS_MAX, REPEATS_PER_CHANGE, STORM } from './bursts';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import { sightingKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';

export class RelistStorms implements Detector {
  readonly #bursts = new Bursts(STORM.windowMs);
  /** What has happened since each watch was last open. */
  readonly #ended = new LRUCache<string, { readonly how: string; hasListed: boolean }>({
    max: KEYS_MAX,
  });

  onWatchEnded(sighting: Sighting, query: URLSearchParams, how: string): void {
    this.#ended.set(keyOf(sighting, query), { how: clipped(how), hasListed: false });
  }

  onResponse({ context, sighting, denial }: SeenResponse): void {
    if (context.info.verb !== 'list' || denial !== undefined) return;
    const ended = this.#ended.get(keyOf(sighting(), context.request.query));
    if (ended !== undefined) ended.hasListed = true;
  }

  onWatchOpened(sighting: Sighting, query: URLSearchParams, scope: DetectorScope): void {
    const { client, target, timeMs } = sighting;
    const key = keyOf(sighting, query);
    const ended = this.#ended.get(key);
    if (!this.#ended.delete(key) || ended === undefined) return;
    const start = query.get('resourceVersion') || 'the current state';
    const text = `${ended.hasListed ? 'list and ' : ''}watch from ${start}, after the last one ${ended.how}`;
    const { startMs, count, evidence } = this.#bursts.add(key, timeMs, text);
    if (count < STORM.count + REPEATS_PER_CHANGE * scope.changes.at(timeMs)) return;
    const what = ended.hasListed ? 'relisted' : 'restarted its watch of';
    const often = `${times(count)} in ${seconds(timeMs - startMs)}`;
    scope.findings.report(key, {
      kind: 'relist-storm',
      message: `${clientName(client)} ${what} ${targetName(target)} ${often}.`,
      clients: [client],
      ...target,
      field: '',
      count,
      timeMs,
      evidence: [...evidence],
    });
  }
}

function keyOf(sighting: Sighting, query: URLSearchParams): string {
  const selectors = ['labelSelector', 'fieldSelector', 'shardSelector'].map((name) =>
    clipped(query.get(name) ?? ''),
  );
  return [sightingKey(sighting), ...selectors].join('\0');
}
