/** Reads pairs and events down to what a member retains, with the readers that all clients use. */
import { isInRange } from '../../key-range';
import type { KeyRange, ListResult, Revision, WatchEvent } from '../../kv';
import { compactedError, futureError } from '../../mvcc';
import type { RetainedEventsPage, RetainedEventsRequest } from '../../retained';
import type { RetainedListRequest } from '../../retained';
import type { PartRequest } from '../../watch';
import type { ScanSource } from '../read/change-scan';
import { EventReader } from '../read/event-reader';
import { RangeReader, type RangeReaderOptions } from '../read/range-reader';
import { eventsRevisionOf, useView } from '../read/read-view';
import type { ReadView, ViewSource, VisibleState } from '../read/read-view';
import type { Retainer } from './retainer';

/** The parts of a state that it reads. */
export interface RetainedReaderOptions extends RangeReaderOptions, ScanSource {
  readonly retainer: Pick<Retainer, 'readableSince' | 'wholeRevision'>;
}

/**
 * Fails with `STORE_COMPACTED` below what is retained, and names that revision. For a `user`, who is
 * not root, nothing is retained from before their permission.
 */
export class RetainedReader {
  readonly #ranges: RangeReader;
  readonly #events: EventReader;
  readonly #views: ViewSource;
  readonly #retainer: RetainedReaderOptions['retainer'];

  constructor(options: RetainedReaderOptions) {
    const { views } = options;
    const atRetained = compactedAt(views, (view) => view.retainedRevision);
    this.#views = views;
    this.#retainer = options.retainer;
    this.#ranges = new RangeReader({ ...options, views: atRetained });
    const atWhole = compactedAt(
      views,
      (view) => Math.max(eventsRevisionOf(view), this.#retainer.wholeRevision) as Revision,
    );
    this.#events = new EventReader(options, atWhole);
  }

  async list({ range, revision, limit }: RetainedListRequest, user?: string): Promise<ListResult> {
    if (revision !== 0) this.#refuseEarlier(revision, 0, user, range);
    return this.#ranges.list(range, { revision, limit });
  }

  async events(request: RetainedEventsRequest, user?: string): Promise<RetainedEventsPage> {
    const { range, revision, sub, noPuts } = request;
    this.#refuseEarlier(revision, 1, user, range);
    const view = this.#view();
    if (revision > view.revision) throw futureError(revision, view);
    const needs: PartRequest['needs'] = (kind, key) =>
      !(noPuts && kind === 'put') && isInRange(key, range) ? 'previous' : 'nothing';
    const eventsMax = view.tuning.retainedPageChanges;
    const slice = await this.#events.read(revision, { needs, eventsMax });
    if (slice.obstacle === undefined && sub === 0) {
      const events = slice.changes.flatMap((change) => change.events);
      return endingAt(slice.throughRevision, events);
    }
    const { events, nextSub } = await this.#events.readPart({ revision, fromSub: sub, needs });
    if (nextSub === undefined) return endingAt(revision, events);
    return { events, next: { revision, sub: nextSub } };
  }

  /** A revision's events show the values of the one before, so they have a `lead` of 1. */
  #refuseEarlier(revision: Revision, lead: 0 | 1, user: string | undefined, range: KeyRange): void {
    if (user === undefined) return;
    const view = this.#view();
    const since = Math.min(this.#retainer.readableSince(user, range), view.compactRevision);
    const compactRevision = (since + lead) as Revision;
    if (revision < compactRevision) throw compactedError(revision, { ...view, compactRevision });
  }

  #view(): VisibleState {
    const view = this.#views.acquire();
    view.release();
    return view;
  }
}

function endingAt(revision: number, events: readonly WatchEvent[]): RetainedEventsPage {
  return { events, next: { revision: (revision + 1) as Revision, sub: 0 } };
}

/** Views with another revision in place of the compact revision. */
function compactedAt(views: ViewSource, revisionOf: (view: ReadView) => Revision): ViewSource {
  const acquire = (): ReadView => {
    const view = views.acquire('retained');
    return { ...view, compactRevision: revisionOf(view) };
  };
  return { acquire, use: (read) => useView(acquire(), read) };
}
