/**
 * Groups watchers by range and filter. A group's batches are built once however many watchers it
 * has. They also share each event's encoding, because the wire caches it per event object.
 */
import type { Revision, WatchEvent, WatchFilter } from '../kv';
import type { EventNeed, EventsBatch, RevisionEvents } from './event';
import type { WatcherState } from './watcher';
import { WatcherIndex } from './watcher-index';

/** Watchers with the same filter, found by key. */
interface Form {
  readonly filter: WatchFilter;
  readonly index: WatcherIndex;
}

/** A batch is cut between revisions once it has this many bytes. */
const BATCH_BYTES = 1024 * 1024;
const EVENT_OVERHEAD_BYTES = 100;
const NO_BATCHES = new Map<never, never>();

/** A set of watchers, indexed by filter and key. */
export class Audience {
  readonly #forms = new Map<string, Form>();

  add(watcher: WatcherState): void {
    const { filter } = watcher;
    const id = formId(filter);
    let form = this.#forms.get(id);
    if (form === undefined) {
      form = { filter, index: new WatcherIndex() };
      this.#forms.set(id, form);
    }
    form.index.add(watcher);
  }

  delete(watcher: WatcherState): void {
    const id = formId(watcher.filter);
    const form = this.#forms.get(id);
    form?.index.delete(watcher);
    if (form?.index.size === 0) this.#forms.delete(id);
  }

  /** What the watchers need of a change. */
  needs(kind: WatchEvent['kind'], key: Uint8Array): EventNeed {
    let need: EventNeed = 'nothing';
    for (const { filter, index } of this.#forms.values()) {
      if (isFilteredOut(kind, filter)) continue;
      index.match(key, () => {
        if (need !== 'previous') need = filter.noPrevious === true ? 'event' : 'previous';
      });
    }
    return need;
  }

  /** Whether a watcher of this key takes previous pairs. */
  wantsPrevious(key: Uint8Array): boolean {
    let isWanted = false;
    for (const { filter, index } of this.#forms.values()) {
      if (filter.noPrevious !== true) index.match(key, () => (isWanted = true));
    }
    return isWanted;
  }

  /** The batches that these changes produce for each group: whole revisions, in order. */
  batches(
    changes: readonly RevisionEvents[],
  ): ReadonlyMap<ReadonlySet<WatcherState>, readonly EventsBatch[]> {
    if (this.#forms.size === 0) return NO_BATCHES;
    const parts = new Map<ReadonlySet<WatcherState>, RevisionEvents[]>();
    for (const form of this.#forms.values()) collect(changes, form, parts);
    const batches = new Map<ReadonlySet<WatcherState>, readonly EventsBatch[]>();
    for (const [watchers, part] of parts) batches.set(watchers, cut(part));
    return batches;
  }
}

function formId({ noPuts, noDeletes, noPrevious }: WatchFilter): string {
  return [noPuts, noDeletes, noPrevious].map((each) => (each === true ? '1' : '0')).join('');
}

function isFilteredOut(kind: WatchEvent['kind'], { noPuts, noDeletes }: WatchFilter): boolean {
  return (kind === 'put' ? noPuts : noDeletes) === true;
}

function collect(
  changes: readonly RevisionEvents[],
  { filter, index }: Form,
  parts: Map<ReadonlySet<WatcherState>, RevisionEvents[]>,
): void {
  let revision: Revision;
  let event: WatchEvent;
  const add = (watchers: ReadonlySet<WatcherState>): void => {
    let part = parts.get(watchers);
    if (part === undefined) {
      part = [];
      parts.set(watchers, part);
    }
    const last = part.at(-1);
    if (last?.revision === revision) (last.events as WatchEvent[]).push(event);
    else part.push({ revision, events: [event] });
  };
  for (const change of changes) {
    revision = change.revision;
    for (const each of change.events) {
      if (isFilteredOut(each.kind, filter)) continue;
      event = filter.noPrevious === true ? { ...each, previous: undefined } : each;
      index.match(each.keyValue.key, add);
    }
  }
}

/** Packs revisions into batches of about `BATCH_BYTES`. */
function cut(part: readonly RevisionEvents[]): EventsBatch[] {
  const batches: EventsBatch[] = [];
  let events: WatchEvent[] = [];
  let bytes = 0;
  part.forEach((change, at) => {
    for (const event of change.events) {
      events.push(event);
      bytes += bytesOf(event);
    }
    if (bytes < BATCH_BYTES && at < part.length - 1) return;
    batches.push({ kind: 'events', revision: change.revision, events });
    events = [];
    bytes = 0;
  });
  return batches;
}

function bytesOf({ keyValue, previous }: WatchEvent): number {
  const before = previous === undefined ? 0 : previous.value.length;
  return keyValue.key.length + keyValue.value.length + before + EVENT_OVERHEAD_BYTES;
}
