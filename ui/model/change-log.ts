/** Turns the text of the change stream into a feed, across reconnects. */
import type {
  Change,
  ChangeLine,
  ChangesQuery,
  FailureStatus,
  SkippedLine,
} from '../../apiserver/control/inspection/contract';
import { appendToFeed, EMPTY_FEED, type Feed, type Sized } from './feed';
import { parseJson, RouteError } from './response';
import type { Route } from './route';

/** The state after a complete batch. */
export interface ChangeLog {
  readonly feed: Feed<Change | SkippedLine>;
  /** Where to resume. */
  readonly revision: number;
  /** The changes that the server dropped, as far as it counted them. */
  readonly skipped: number;
}

/** Leases are renewed constantly, so they are left out unless the route asks for them. */
export function changesQuery(route: Route): ChangesQuery {
  const resource = route.resource.split(/[\s,]+/).filter(Boolean);
  const showsLeases = route.leases !== '' || resource.length > 0;
  return {
    resource,
    exclude: showsLeases ? [] : ['leases.coordination.k8s.io'],
    namespace: route.namespace.trim(),
    labelSelector: route.labels.trim(),
  };
}

/** Reads one connection. An incomplete batch never counts, because a reconnect repeats it. */
export class ChangeReader {
  #log: ChangeLog | undefined;
  #partialLine = '';
  #batch: Sized<Change | SkippedLine>[] = [];

  constructor(previous: ChangeLog | undefined) {
    this.#log = previous;
  }

  /** Returns the log so far. Throws if the stream reports a failure. */
  read(chunk: string): ChangeLog | undefined {
    const texts = (this.#partialLine + chunk).split('\n');
    this.#partialLine = texts.pop() ?? '';
    for (const text of texts) {
      const line = parseJson(text) as ChangeLine | FailureStatus;
      if (!('type' in line)) throw new RouteError(line.code, line.message);
      if (line.type === 'PROGRESS') this.#commit(line.revision);
      else this.#batch.push({ item: line, size: text.length });
    }
    return this.#log;
  }

  #commit(revision: number): void {
    let skipped = this.#log?.skipped ?? 0;
    for (const { item } of this.#batch) {
      if (item.type === 'SKIPPED') skipped += item.count ?? 0;
    }
    const feed = appendToFeed(this.#log?.feed ?? EMPTY_FEED, this.#batch);
    this.#log = { feed, revision, skipped };
    this.#batch = [];
  }
}
