/** Finds a client that keeps opening a watch at a revision that it was told is compacted. */
import { ExpiredStarts } from '../../../base/findings/expired-starts';
import { times } from '../../../base/findings/wording';
import type { StoreFinding } from '../contract';
import type { SeenFailure } from '../sighting';
import type { Detector, SeenResponse, SeenWatch } from './detector';
import { showKey, showSpan, spanId } from './keys';
import { readsOf } from './reads';
import { Longest } from './report';

/** The `compacted-watch-repeated` detector. */
export class CompactedWatches implements Detector {
  readonly #starts = new ExpiredStarts();
  readonly #found = new Longest();

  /** A fault can expire a watch that starts right after a new read. */
  onResponse(response: SeenResponse): void {
    for (const { span, revision } of readsOf(response)) {
      const id = `${response.request.client}\0${spanId(span)}`;
      if (revision <= Number(this.#starts.startOf(id))) this.#starts.forgive(id);
    }
  }

  onWatchEnded(watch: SeenWatch, failure: SeenFailure | undefined, timeMs: number): void {
    const { client, span, startRevision, requestMs } = watch;
    if (failure?.code !== 'STORE_COMPACTED' || startRevision === 0) return;
    const id = `${client}\0${spanId(span)}`;
    const text = `watch from revision ${startRevision}: ${failure.code}`;
    const expired = { start: String(startRevision), sentMs: requestMs, toldMs: timeMs, text };
    const { count, evidence } = this.#starts.onExpired(id, expired) ?? {};
    if (count === undefined || evidence === undefined) return;
    const from = `from the compacted revision ${startRevision}`;
    this.#found.report(id, {
      kind: 'compacted-watch-repeated',
      client,
      key: showKey(span.start),
      message: `${client} tried ${times(count)} to watch ${showSpan(span)} ${from}.`,
      remedy: 'Read the keys again, and watch from the revision after that read.',
      count,
      timeMs,
      evidence,
    });
  }

  findings(): StoreFinding[] {
    return this.#found.all();
  }
}
