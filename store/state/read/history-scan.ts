/**
 * Scans the history of a range for the versions that were visible at a revision. One lane reads
 * straight on while that is efficient. Once it meets long runs of versions, the rest of the window
 * is split at its current keys into lanes that read concurrently. Their seeks then share their
 * trips through the event loop, each of which is long on a busy member. Deleted keys are not known
 * in advance, so a lane is divided further whenever it meets one with a long run.
 *
 *   history   a9 a8 a7 … a1 | b2 b1  c9 c8 c7 … c1 | d9 d8 d7 … d1 | …
 *   lanes     ends with a   | ends with c          | ends with d   | the open lane
 */
import { inParallel } from '../../../base/async/in-parallel';
import { compareBytes, keyAfter } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import { allowsSync } from '../../engine';
import { countBelow } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { historyBounds } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { HistoryLane, versionsFrom, type PastState, type ReadTally } from './history-lane';
import type { LanePlan } from './lane-plans';

/** A range at a revision below that of the view. */
export interface PastRange extends PastState {
  readonly range: KeyRange;
  /** False only if no key of that part was deleted after the revision. */
  readonly mayHaveDeleted: (part: KeyRange) => boolean;
}

/** A part of the range, with the current pairs whose history may matter. */
export interface Window {
  readonly range: KeyRange;
  readonly pairs: readonly KeyValue[];
}

/** How fast the lanes of a trip multiply. Even a scan of keys makes LevelDB load their values. */
const WIDTH_GROWTH = 16;
/** The open lane's first chunk, which shows whether runs are long, costs as much as these seeks. */
const SAMPLE_SEEKS = 2;

/** Whether a current pair's key had another version at `revision`, and was not deleted since. */
export function isReplaced({ createRevision, modRevision }: KeyValue, revision: Revision): boolean {
  return createRevision <= revision && revision < modRevision;
}

/** Serves windows in key order. The owner closes it. */
export class HistoryScan {
  /** The cost so far, with that of the planned seeks, beyond looking the visible versions up. */
  waste = 0;
  readonly #read: PastRange;
  readonly #cost: StoreTuning['pastCost'];
  readonly #trip: StoreTuning['pastTrip'];
  /** The lanes of the current window, in key order. The open lane follows them. */
  #lanes: HistoryLane[] = [];
  #open: HistoryLane;
  /** As many as fit into a trip, by the size of the last records. */
  #recordsMax: number;
  #widthMax = WIDTH_GROWTH;

  constructor(read: PastRange) {
    this.#read = read;
    this.#cost = read.view.tuning.pastCost;
    this.#trip = read.view.tuning.pastTrip;
    this.#recordsMax = this.#trip.records;
    this.#open = this.#openLane(historyBounds(read.range).start);
  }

  /** The engine key below which all visible versions were found. */
  get position(): Uint8Array {
    return (this.#lanes[0] ?? this.#open).position;
  }

  /** Leaves out the history before a window. */
  async skipTo({ range }: Window): Promise<void> {
    const { start } = historyBounds(range);
    // The revision log may have finished the last window in their place.
    await Promise.all(this.#lanes.splice(0).map((lane) => lane.close()));
    if (!this.#open.hasReached(start)) await this.#reopenAt(start);
  }

  /** Removes and returns the window's versions below {@link position}. */
  take({ range: { end } }: Window): KeyValue[] {
    const unfinished = this.#lanes.findIndex((lane) => !lane.isDone);
    const done = this.#lanes.splice(0, unfinished === -1 ? Infinity : unfinished);
    const { found } = this.#lanes[0] ?? this.#open;
    const count = end === undefined ? found.length : countBelow(found, end, ({ key }) => key);
    return [...done.flatMap((lane) => lane.found), ...found.splice(0, count)];
  }

  /** Reads on, in one trip. Call {@link take} before. */
  async advance(window: Window): Promise<void> {
    const isSplit = this.#lanes.length > 0;
    const due = isSplit ? this.#dueLanes() : [this.#open];
    const tally: ReadTally = { records: 0, visible: 0, bytes: 0 };
    const count = Math.ceil(this.#recordsMax / due.length);
    await inParallel(due, due.length, (lane) => lane.read(count, tally, lane === due[0]));
    if (isSplit) await this.#divide(due);
    this.#widthMax = Math.min(WIDTH_GROWTH * due.length, this.#trip.lanes);
    const { records, visible, bytes } = tally;
    if (records === 0) return;
    this.#recordsMax = Math.min(
      Math.ceil((this.#trip.bytes * records) / bytes),
      this.#trip.records,
    );
    const recordCost = 1 + (bytes / records) * this.#cost.perByte;
    const waste = (records - visible) * recordCost - visible * this.#cost.lookup;
    this.waste += waste;
    if (!isSplit && waste >= this.#cost.seek * Math.max(visible, 1)) await this.#split(window);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#lanes, this.#open].map((lane) => lane.close()));
  }

  /** Only the first lane's versions can be taken, so the others wait once they hold much. */
  #dueLanes(): readonly HistoryLane[] {
    const held = this.#lanes.reduce((sum, { found }) => sum + tripsOf(found, this.#trip), 0);
    const { engine, view } = this.#read;
    // The other lanes read their values on this thread.
    const isAlone = held >= this.#trip.heldMax || !allowsSync(engine, view.snapshot);
    const width = isAlone ? 1 : Math.min(this.#widthMax, this.#recordsMax);
    return this.#lanes.filter((lane) => !lane.isDone).slice(0, width);
  }

  async #divide(due: readonly HistoryLane[]): Promise<void> {
    const rests = await Promise.all(due.map((lane) => lane.divide()));
    for (const [at, plans] of rests.entries()) {
      if (plans.length === 0) continue;
      mark('lane divided');
      const after = this.#lanes.indexOf(due[at] as HistoryLane) + 1;
      this.#lanes.splice(after, 0, ...this.#lanesOf(plans));
    }
  }

  #lanesOf(plans: readonly LanePlan[]): HistoryLane[] {
    this.waste += plans.length * this.#cost.seek;
    return plans.map((plan) => new HistoryLane(this.#read, plan, 1));
  }

  async #split(window: Window): Promise<void> {
    const { end } = historyBounds(window.range);
    const open = this.#open;
    if (open.hasReached(end)) return;
    mark('history split into lanes');
    this.#lanes = this.#lanesOf(planLanes(this.#read, window, open.position));
    await this.#reopenAt(end);
    (this.#lanes[0] ?? this.#open).found.push(...open.found);
  }

  async #reopenAt(start: Uint8Array): Promise<void> {
    await this.#open.close();
    this.#open = this.#openLane(start);
  }

  #openLane(start: Uint8Array): HistoryLane {
    const { end } = historyBounds(this.#read.range);
    return new HistoryLane(this.#read, { start, end }, SAMPLE_SEEKS * this.#cost.seek);
  }
}

/** The lanes that find a window's visible versions from the engine key `position` on. */
function planLanes(read: PastRange, window: Window, position: Uint8Array): LanePlan[] {
  const { view, revision, mayHaveDeleted } = read;
  const plans: LanePlan[] = [];
  let start = position;
  let from = window.range.start;
  for (const pair of window.pairs) {
    const { key, modRevision, version } = pair;
    // Where compaction has removed the history, each seek would step over the same tombstones.
    const hasLongRun = version > view.tuning.pastCost.seek && modRevision > view.retainedRevision;
    if (!isReplaced(pair, revision) && !hasLongRun) continue;
    const part = { start: from, end: keyAfter(key) };
    const { end } = historyBounds(part);
    if (compareBytes(start, end) >= 0) continue;
    // The history before the key's own matters only if it may hold a deleted key.
    if (mayHaveDeleted(part)) plans.push({ start, end, lastKey: key });
    else if (isReplaced(pair, revision)) {
      plans.push({ start: later(start, versionsFrom(key, revision)), end, lastKey: key });
    }
    start = end;
    from = part.end;
  }
  const rest = { start: from, end: window.range.end };
  if (mayHaveDeleted(rest)) plans.push({ start, end: historyBounds(rest).end });
  return plans;
}

/** How many trips these versions would fill. */
function tripsOf(versions: readonly KeyValue[], trip: StoreTuning['pastTrip']): number {
  const bytes = versions.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return Math.max(versions.length / trip.records, bytes / trip.bytes);
}

function later(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) > 0 ? a : b;
}
