/** Reports the events of an applied batch to the checkers, also those that it does not list. */
import { utf8 } from '../../../base/encoding/bytes';
import type { Simulator } from '../../../base/test-support/simulator/simulator';
import type { Revision, WatchEvent } from '../../../store/kv';
import { ALL_KEYS } from '../../../store/key-range';
import { changeKey, decodeChange, tombstone, type StoredPut } from '../../../store/mvcc';
import type { BatchResult, StateStore } from '../../../store/state';
import type { Timeline } from '../../fault-injection/check/timeline';
import type { TrueHistory } from '../../fault-injection/check/true-history';
import { eventRecordOf } from '../../fault-injection/load/stored-text';
import { seenEvents } from './seen-values';

/** The checkers that follow revisions. */
export interface RevisionObservers {
  readonly simulator: Simulator;
  readonly truth: TrueHistory;
  readonly timeline: Timeline;
}

/** A batch that has just become visible in a member's state. */
export interface VisibleBatch {
  readonly memberId: string;
  readonly state: StateStore;
  readonly outcome: BatchResult;
}

/** Members have different thresholds, so one lists the events that another's index must show. */
export function observeRevisions(observers: RevisionObservers, batch: VisibleBatch): void {
  const { simulator, truth, timeline } = observers;
  const { changes, unlisted } = batch.outcome;
  for (const each of [...changes, ...unlisted].sort((a, b) => a.revision - b.revision)) {
    const { revision } = each;
    const events = 'events' in each ? each.events : storedEvents(revision, batch.state, truth);
    // A member reads a previous value only if one of its watches wants it.
    const seen = seenEvents(events).map((event) => ({
      ...event,
      previous: event.previous ?? truth.stateAt(event.key, revision - 1),
    }));
    truth.learn(batch.memberId, revision, seen);
    if (revision <= timeline.revision) continue;
    for (const event of events) timeline.add(eventRecordOf('', simulator.nowMs, event));
  }
}

/** A transaction of the workloads has at most one delete, whose keys are in order. */
function storedEvents(revision: Revision, state: StateStore, truth: TrueHistory): WatchEvent[] {
  const { index, fileSource } = state;
  const events = [...truth.keysAt(revision - 1).keys()]
    .sort()
    .map((key) => utf8(key))
    .filter((key) => index.find(key, revision) === undefined)
    .map((key): WatchEvent => {
      return { kind: 'delete', keyValue: tombstone(key, revision), previous: undefined };
    });
  const { engine } = fileSource;
  const puts = index.versions(ALL_KEYS, revision).filter(({ main }) => main === revision);
  for (const { sub } of puts.sort((a, b) => a.sub - b.sub)) {
    const key = changeKey(revision, sub);
    const put = decodeChange(engine.location, key, engine.getSync(key) as Uint8Array) as StoredPut;
    events.splice(sub, 0, { kind: 'put', keyValue: put.keyValue, previous: undefined });
  }
  return events;
}
