/** Reads pairs and events down to what a member retains, with the readers that all clients use. */
import { isInRange } from '../../key-range';
import type { ListResult, Revision, WatchEvent } from '../../kv';
import { futureError } from '../../mvcc';
import type { RetainedEventsPage, RetainedEventsRequest } from '../../retained';
import type { RetainedListRequest } from '../../retained';
import type { PartRequest } from '../../watch';
import { EventReader } from '../read/event-reader';
import { RangeReader, type RangeReaderOptions } from '../read/range-reader';
import type { ReadView, ViewSource } from '../read/read-view';
import type { Sweeper } from '../sweep/sweeper';
import { eventsRevisionOf } from './retainer';

/** The parts of a state that it reads. */
export interface RetainedReaderOptions extends RangeReaderOptions {
  readonly sweeper: Sweeper;
}

/** Fails with `STORE_COMPACTED` below what is retained, and names that revision. */
export class RetainedReader {
  readonly #ranges: RangeReader;
  readonly #events: EventReader;
  readonly #views: ViewSource;

  constructor(options: RetainedReaderOptions) {
    const { engine, views, sweeper } = options;
    const atRetained = compactedAt(views, (view) => view.retainedRevision);
    this.#views = views;
    this.#ranges = new RangeReader({ ...options, views: atRetained });
    this.#events = new EventReader(engine, compactedAt(views, eventsRevisionOf), sweeper);
  }

  list({ range, revision, limit }: RetainedListRequest): Promise<ListResult> {
    return this.#ranges.list(range, { revision, limit });
  }

  async events(request: RetainedEventsRequest): Promise<RetainedEventsPage> {
    const { range, revision, sub, noPuts } = request;
    const view = this.#views.acquire();
    view.release();
    if (revision > view.revision) throw futureError(revision, view);
    const needs: PartRequest['needs'] = (kind, key) =>
      !(noPuts && kind === 'put') && isInRange(key, range) ? 'previous' : 'nothing';
    const eventsMax = view.tuning.retainedPageChanges;
    const slice = await this.#events.read(revision, { needs, eventsMax });
    if (slice.obstacle?.kind === 'sweep') {
      if (!slice.obstacle.touches(range)) return endingAt(revision, []);
      await slice.obstacle.finish();
      return { events: [], next: { revision, sub } };
    }
    if (slice.obstacle === undefined && sub === 0) {
      const events = slice.changes.flatMap((change) => change.events);
      return endingAt(slice.throughRevision, events);
    }
    const { events, nextSub } = await this.#events.readPart({ revision, fromSub: sub, needs });
    if (nextSub === undefined) return endingAt(revision, events);
    return { events, next: { revision, sub: nextSub } };
  }
}

function endingAt(revision: number, events: readonly WatchEvent[]): RetainedEventsPage {
  return { events, next: { revision: (revision + 1) as Revision, sub: 0 } };
}

/** Views with a lower revision in place of the compact revision. */
function compactedAt(views: ViewSource, revisionOf: (view: ReadView) => Revision): ViewSource {
  const lowered = (view: ReadView): ReadView => ({ ...view, compactRevision: revisionOf(view) });
  return {
    acquire: () => lowered(views.acquire()),
    use: (read) => views.use((view) => read(lowered(view))),
  };
}
