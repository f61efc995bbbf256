/**
 * Goal: the index answers like plain lists of all versions. Method: random changes of binary keys
 * with shared prefixes, on tiny pages and chunks. History is removed and pruned on the way. The
 * index is replaced by an image that was taken earlier, or by a replay of the remaining records.
 */
import { equal, ok } from 'node:assert/strict';
import t from 'tap';
import { bytesId, keyAfter } from '../../../base/encoding/bytes';
import { addHash128, emptyHash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { ALL_KEYS, isInRange } from '../../key-range';
import type { KeyRange, KeyValue } from '../../kv';
import type { StoreTuning } from '../../tuning';
import type { StoredChange } from '../change-record';
import { hashPair } from '../state-hash';
import type { Version } from './index-reader';
import { KeyIndex, type IndexImage } from './key-index';
import { Replay } from './replay';
import { byKey, bytesOf, IndexModel, throughRecords, type ModelVersion } from './test-support';

const SEEDS = isLongRun ? 600 : 24;
const LEASES = ['00000000000000a1', '00000000000000a2', 'ff000000000000a3'];
const PREFIXES = ['', '\0', 'a', 'a\xff', '/registry/pods/', '/registry/pods/\0', '\xff\xff'];

function pairText({ createRevision, modRevision, version, leaseId }: KeyValue): string {
  return [createRevision, modRevision, version, leaseId].join();
}

function found({ key, main, sub, bytes, endMain, pair }: Version): string {
  ok(pair === undefined || (pair.value.length === 0 && bytesId(pair.key) === bytesId(key)));
  return [bytesId(key), main, sub, bytes, endMain, pair && pairText(pair)].join();
}

function wanted({ put: { keyValue, main, sub }, bytes, end }: ModelVersion): string {
  const pair = end ? undefined : pairText(keyValue);
  return [bytesId(keyValue.key), main, sub, bytes, end?.main ?? Infinity, pair].join();
}

function same(versions: Iterable<Version>, model: readonly ModelVersion[]): void {
  equal([...versions].map(found).join(' '), model.map(wanted).join(' '));
}

const bytesOfAll = (versions: readonly ModelVersion[]): number =>
  versions.reduce((sum, { bytes }) => sum + bytes, 0);

class Run {
  readonly #random: SeededRandom;
  readonly #limits: StoreTuning['index'];
  readonly #model = new IndexModel();
  readonly #keys: Uint8Array[];
  #index: KeyIndex;
  /** As a state stores it. */
  #compactDone = 0;
  #taken: { image: IndexImage; revision: number; removed: number } | undefined;

  constructor(seed: number) {
    const random = (this.#random = new SeededRandom(`index ${seed}`));
    this.#limits = {
      pageKeys: random.pick([2, 3, 4, 8, 40]),
      pageKeyBytes: random.pick([8, 1_000]),
      chunkEntries: random.pick([2, 3, 16]),
      deletedPerTurn: random.pick([1, 7]),
      prunedPages: random.pick([1, 4]),
    };
    this.#index = new KeyIndex(this.#limits);
    this.#keys = Array.from({ length: random.pick([4, 30, 120]) }, () => this.#newKey());
  }

  step(): void {
    const choice = this.#random.below(20);
    if (choice < 11) this.#changeKeys();
    else if (choice < 12) this.#deleteRange(this.#range(), NO_ID);
    else if (choice < 13) this.#deleteRange(ALL_KEYS, this.#random.pick(LEASES));
    else if (choice < 16) this.#remove();
    else if (choice < 17) this.#index.prune();
    else if (choice < 19) this.#takeOrLoadImage();
    else this.#replayAll();
    this.#checkRange(this.#readable());
    this.#checkHistory();
    this.#checkLive();
  }

  /** Once all history is gone, the pages have only the live keys. */
  finish(): void {
    const { history } = this.#index;
    history.shift(history.length);
    this.#model.remove(Infinity);
    while (this.#index.prune()) ok(this.#index.hasPrunable);
    equal(this.#index.hasPrunable, false);
    equal(this.#index.deletedKeysBytes(), 0);
    this.#checkRange(this.#model.revision);
    this.#checkLive();
  }

  #newKey(): Uint8Array {
    const random = this.#random;
    const rest = Array.from({ length: random.below(4) }, () => random.pick([0, 1, 97, 255]));
    return Uint8Array.of(...Buffer.from(random.pick(PREFIXES), 'latin1'), ...rest);
  }

  #key(): Uint8Array {
    // The first key gets many versions.
    return this.#random.below(6) === 0 ? this.#keys[0]! : this.#random.pick(this.#keys);
  }

  #range(): KeyRange {
    const random = this.#random;
    const [start, end] = [this.#key(), this.#newKey()].sort((a, b) => Buffer.compare(a, b));
    return random.pick([{ start: start!, end }, { start: end!, end: undefined }, ALL_KEYS]);
  }

  #readable(): number {
    const first = Math.max(1, this.#compactDone - 1);
    return first + this.#random.below(this.#model.revision - first + 1);
  }

  #changeKeys(): void {
    const random = this.#random;
    const model = this.#model;
    const index = this.#index;
    const keys = Array.from({ length: 1 + random.below(12) }, () => this.#key());
    const distinct = [...new Map(keys.map((key) => [bytesId(key), key])).values()];
    model.begin();
    for (const key of distinct) {
      const isLast = key === distinct.at(-1);
      const old = model.live.get(bytesId(key));
      if (old !== undefined && random.below(4) === 0) {
        const change = model.delete(old, isLast);
        equal(index.delete(key, change, bytesOf(change)), true);
      } else {
        const value = random.bytes(random.below(9));
        const put = model.put(key, value, random.pick([NO_ID, ...LEASES]), isLast);
        equal(index.put(put.keyValue, put.sub, bytesOf(put)), put.keyValue.version - 1);
        ok(index.largestBytes >= bytesOf(put));
      }
    }
  }

  #deleteRange(range: KeyRange, leaseId: string): void {
    const model = this.#model;
    const before = model.revision;
    const all = model.at(range, before);
    const versions = all.filter(({ put }) => leaseId === NO_ID || put.keyValue.leaseId === leaseId);
    if (versions.length === 0) return;
    model.begin();
    const change = model.deleteRange(versions, range, leaseId);
    ok(change.kind === 'deleteRange');
    const steps = this.#index.deleteRange(change, bytesOf(change));
    let step = steps.next();
    // A reader runs in each pause.
    for (; step.done !== true; step = steps.next())
      equal(this.#index.count(range, before), all.length);
    equal(step.value, versions.length);
  }

  /** Like the state, it stays below the changes that an image needs. */
  #remove(): void {
    const { ended } = this.#model;
    const { history } = this.#index;
    const removable = history.length - history.countFrom((this.#taken?.revision ?? Infinity) + 1);
    const count = Math.min(removable, this.#random.pick([1, 5, 40, 200]));
    if (count === 0) return;
    const lastEnd = ended[count - 1]!.end!.main;
    const removedBytes = history.removedBytes + bytesOfAll(ended.slice(0, count));
    const records = this.#model.remove(count);
    equal(JSON.stringify(history.oldest(count)), JSON.stringify({ records, lastEnd }));
    history.shift(count);
    equal(history.removedBytes, removedBytes);
    this.#compactDone = lastEnd + 1;
    if (this.#taken !== undefined) this.#taken.removed += count;
  }

  #takeOrLoadImage(): void {
    const taken = this.#taken;
    const { revision } = this.#model;
    this.#taken = taken ? undefined : { image: this.#index.image(), revision, removed: 0 };
    if (taken === undefined) return;
    const image = throughRecords(taken.image, this.#random.pick([1, 700, 10_000]));
    const index = new KeyIndex(this.#limits, { image, revision: taken.revision });
    index.history.shift(taken.removed);
    this.#replay(index, taken.revision);
  }

  /** The rest of a range delete would get other subs, which no reader asks for. */
  #replayAll(): void {
    const [first] = this.#model.ended;
    if (first !== undefined && first.end!.main < this.#compactDone) return;
    this.#replay(new KeyIndex(this.#limits), 0);
  }

  #replay(index: KeyIndex, revision: number): void {
    const start = { location: 'memory', compactDone: this.#compactDone, baseRevision: 1 };
    const replay = new Replay({ ...start, revision }, index);
    const isNew = ({ main }: StoredChange): boolean => main > revision;
    for (const change of this.#model.records.filter(isNew)) replay.add(change, bytesOf(change));
    replay.end(this.#model.revision);
    this.#index = index;
  }

  #checkRange(revision: number): void {
    const random = this.#random;
    const model = this.#model;
    const index = this.#index;
    const range = this.#range();
    const versions = model.at(range, revision);
    same(index.versions(range, revision), versions);
    equal(index.count(range, revision), versions.length);
    const limits = { limit: 1 + random.below(6), bytesMax: 30 + random.below(150), reverse: true };
    const isListed = (_: unknown, i: number, all: ModelVersion[]): boolean =>
      i < limits.limit && bytesOfAll(all.slice(0, i)) < limits.bytesMax;
    same(index.versions(range, revision, limits), versions.toReversed().filter(isListed));
    for (const key of [this.#key(), this.#newKey()]) {
      const version = index.find(key, revision);
      same(version ? [version] : [], model.at({ start: key, end: keyAfter(key) }, revision));
    }
  }

  #checkHistory(): void {
    const { ended } = this.#model;
    const { history } = this.#index;
    const revision = this.#readable();
    const startRevision = this.#readable();
    const range = this.#range();
    const since = (from: number): ModelVersion[] => ended.filter(({ end }) => end!.main >= from);
    equal(history.firstEnd, ended[0]?.end?.main ?? Infinity);
    equal(history.countFrom(revision), since(revision).length);
    const bytes = bytesOfAll(since(revision));
    equal(history.bytesFrom(revision), bytes);
    const leaving = history.revisionLeaving(bytes);
    equal(bytesOfAll(since(leaving)), bytes);
    ok(leaving === 0 || bytesOfAll(since(leaving - 1)) > bytes);
    const listed = since(revision)
      .filter(({ put }) => isInRange(put.keyValue.key, range))
      .filter(
        ({ put }) =>
          put.main <= startRevision || bytesId(put.keyValue.key) !== bytesId(range.start),
      )
      .sort((a, b) => byKey(a, b) || b.put.main - a.put.main);
    same(this.#index.endedVersions(range, startRevision, revision), listed);
    for (let sub = 0; sub < 4; sub++) {
      const old = ended.find(({ end }) => end!.main === revision && end!.sub === sub);
      const name = old && { main: old.put.main, sub: old.put.sub, bytes: old.bytes };
      equal(JSON.stringify(history.endedBy(revision, sub)), JSON.stringify(name));
    }
  }

  #checkLive(): void {
    const index = this.#index;
    const live = [...this.#model.live.values()].sort(byKey);
    const hash = emptyHash128();
    for (const { put } of live) addHash128(hash, hashPair(put.keyValue, put.sub));
    equal(
      [index.keys, index.liveBytes, index.hash].join(),
      [live.length, bytesOfAll(live), hash].join(),
    );
    ok(live.every(({ bytes }) => bytes <= index.largestBytes));
    const leaseId = this.#random.pick(LEASES);
    const from = this.#newKey();
    const keys = live.flatMap(({ put: { keyValue } }) =>
      keyValue.leaseId === leaseId ? [keyValue.key] : [],
    );
    const text = (each: Iterable<Uint8Array>): string => [...each].map(bytesId).join();
    equal(index.countOfLease(leaseId), keys.length);
    equal(text(index.keysOfLease(leaseId)), text(keys));
    const rest = keys.filter((key) => Buffer.compare(key, from) >= 0);
    equal(text(index.keysOfLease(leaseId, from)), text(rest));
    if (keys.length === 0) return;
    const { start, end } = index.spanOfLease(leaseId);
    equal(text([start, end!]), text([keys[0]!, keyAfter(keys.at(-1)!)]));
  }
}

t.test('the index answers like lists of all versions', (t) => {
  for (let seed = 0; seed < SEEDS; seed++) {
    t.doesNotThrow(() => {
      const run = new Run(seed);
      for (let step = 0; step < 150; step++) run.step();
      run.finish();
    }, `seed ${seed}`);
  }
  t.end();
});
