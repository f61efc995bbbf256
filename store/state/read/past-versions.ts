/**
 * Finds the history records that a range at an older revision needs. There are two ways:
 *
 * - The revision log names them (`logged-versions.ts`). That costs a record for each change since,
 *   anywhere in the store. Where no key was deleted, it is read only until the keys have changed.
 * - A scan of the range's history (`history-scan.ts`). That costs a few records or up to two seeks
 *   for each key, including keys that were deleted before the revision.
 *
 * Neither cost is known in advance. So the scan runs until it has wasted as much as the log is
 * expected to cost, which for a recent revision is at once.
 */
import { compareBytes, keyAfter } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import { chunksOf } from '../../engine';
import { countBelow } from '../../key-range';
import type { KeyValue } from '../../kv';
import { decodeHistory, historyBounds } from '../../mvcc';
import { HistoryScan, isReplaced, type PastRange, type Window } from './history-scan';
import {
  readLogUntil,
  readWholeLog,
  revisionsUntilChanged,
  type LogResult,
} from './logged-versions';
import { iterateLookups } from './lookups';

/** Versions in key order. A chunk may be empty. */
type Versions = AsyncGenerator<readonly KeyValue[], void>;

/** Serves the windows of one range in key order. The owner closes it. */
export class PastVersions {
  readonly #read: PastRange;
  readonly #scan: HistoryScan;
  #wholeLog: LogResult;

  constructor(read: PastRange) {
    const { view, revision } = read;
    // A pending sweep has yet to write its records to the log.
    const isLogged = view.sweeps.sweeps.every(({ main }) => main <= revision);
    this.#read = read;
    this.#scan = new HistoryScan(read);
    this.#wholeLog = { cost: isLogged ? view.revision - revision : Infinity };
  }

  /** The window's versions that were visible at the revision, and are not current. */
  async *within(window: Window): Versions {
    const { revision, mayHaveDeleted } = this.#read;
    if (mayHaveDeleted(window.range)) {
      yield* this.#search(window, Infinity);
      return;
    }
    const pairs = window.pairs.filter((pair) => isReplaced(pair, revision));
    const [first] = pairs;
    const last = pairs.at(-1);
    if (first === undefined || last === undefined) return;
    const range = { start: first.key, end: keyAfter(last.key) };
    yield* this.#search({ range, pairs }, revisionsUntilChanged(pairs, revision));
  }

  close(): Promise<void> {
    return this.#scan.close();
  }

  /** `pairsCost` is that of finding the window's pairs in the log, if no other key is needed. */
  async *#search(window: Window, pairsCost: number): Versions {
    const read = this.#read;
    const scan = this.#scan;
    const { end } = historyBounds(window.range);
    const { seek, logMax } = read.view.tuning.pastCost;
    const seeksCost = seek * window.pairs.length;
    await scan.skipTo(window);
    for (let pairsLog: LogResult = { cost: pairsCost }; ;) {
      yield scan.take(window);
      if (compareBytes(scan.position, end) >= 0) return;
      const wholeLog = this.#wholeLog;
      const budget = Math.min(seek + scan.waste, logMax);
      if ('keys' in wholeLog) return yield* this.#lookUp(wholeLog.keys, end);
      if ('keys' in pairsLog) return yield* this.#lookUp(pairsLog.keys, end);
      if (pairsLog.cost < wholeLog.cost && pairsLog.cost <= Math.min(budget, seeksCost)) {
        pairsLog = await readLogUntil(read, window.pairs, seeksCost);
      } else if (wholeLog.cost <= budget) this.#wholeLog = await readWholeLog(read, 2 * budget);
      else await scan.advance(window);
    }
  }

  /** The versions from the scan's position up to `end`, which like `logged` is an engine key. */
  async *#lookUp(logged: readonly Uint8Array[], end: Uint8Array): Versions {
    const { engine, view } = this.#read;
    mark('past versions from the revision log');
    const from = countBelow(logged, this.#scan.position, same);
    const keys = logged.slice(from, countBelow(logged, end, same));
    for await (const chunk of chunksOf(iterateLookups(engine, view, keys, same))) {
      yield chunk.map(({ key, value }) => decodeHistory(engine.location, key, value).keyValue);
    }
  }
}

function same(key: Uint8Array): Uint8Array {
  return key;
}
