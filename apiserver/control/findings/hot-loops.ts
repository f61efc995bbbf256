/**
 * Finds a client that keeps writing an object to no effect. Many healthy operators write
 * unconditionally in each reconcile, so only the writes beyond what recent changes explain count.
 */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { clipped, seconds, times } from '../../../base/findings/wording';
import { Bursts, KEYS_MAX, REPEATS_PER_CHANGE, STORM } from './bursts';
import type { Detector, DetectorScope, SeenResponse } from './detector';
import { RecentCount } from './recent-count';
import { sightingKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';
import type { IdleWrite, SeenWrite } from './write-effects';

/** A client's last write of a timestamp or a flip. */
interface Churn extends Pick<IdleWrite, 'effect' | 'field'> {
  readonly timeMs: number;
}

/** Kubernetes' timestamps have whole seconds, so rewriting one changes nothing for that long. */
const TIMESTAMP_RESOLUTION_MS = 1000;

const EXISTS: IdleWrite = { effect: 'nothing', field: '', text: 'it already exists' };

export class HotLoops implements Detector {
  /** Idle writes that still cause watch events, to which other clients may react. */
  readonly #churnCount = new RecentCount();
  readonly #churn = new LRUCache<string, Churn>({ max: KEYS_MAX });
  readonly #bursts = new Bursts(STORM.windowMs);

  onWrite({ sighting, isOwn, idle, stampedField }: SeenWrite, scope: DetectorScope): void {
    if (idle !== undefined && !isOwn) this.#onIdleWrite(sighting, idle, scope);
    if (stampedField === undefined) return;
    // The finding names this field if idle writes follow.
    const field = clipped(stampedField);
    this.#churn.set(sightingKey(sighting), { effect: 'nothing', field, timeMs: sighting.timeMs });
  }

  onResponse({ conflict, sighting }: SeenResponse, scope: DetectorScope): void {
    if (conflict?.reason === 'AlreadyExists') this.#onIdleWrite(sighting(), EXISTS, scope);
  }

  #onIdleWrite(sighting: Sighting, { effect, field, text }: IdleWrite, scope: DetectorScope): void {
    const { client, target, action, timeMs } = sighting;
    const key = sightingKey(sighting);
    if (effect !== 'nothing') {
      this.#churn.set(key, { effect, field: clipped(field), timeMs });
      this.#churnCount.add(timeMs);
    }
    const { startMs, count, evidence } = this.#bursts.add(key, timeMs, `${action}: ${text}`);
    if (count < STORM.count) return;
    const last = this.#churn.get(key);
    const churn = last && last.timeMs >= startMs - TIMESTAMP_RESOLUTION_MS ? last : undefined;
    const isChurning = churn !== undefined && churn.effect !== 'nothing';
    const causes = scope.changes.at(timeMs) + (isChurning ? 0 : this.#churnCount.at(timeMs));
    if (count < STORM.count + REPEATS_PER_CHANGE * causes) return;
    const often = `${times(count)} in ${seconds(timeMs - startMs)}`;
    scope.findings.report(key, {
      kind: 'hot-loop',
      message: `${clientName(client)} wrote ${targetName(target)} ${often}, ${effectOf(churn)}.`,
      clients: [client],
      ...target,
      field: churn?.field ?? (action.endsWith(' status') ? 'status' : ''),
      count,
      timeMs,
      evidence: [...evidence],
    });
  }
}

function effectOf(churn: Churn | undefined): string {
  switch (churn?.effect) {
    case undefined:
      return 'without changing it';
    case 'nothing':
      return `without changing it since it set the timestamp ${churn.field}`;
    case 'timestamp':
      return `changing only the timestamp ${churn.field}`;
    case 'flip':
      return `only switching ${churn.field} between two values`;
  }
}
