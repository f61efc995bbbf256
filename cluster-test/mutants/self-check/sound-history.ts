/**
 * Generates a legal history of any length from a model in which every request is atomic. The
 * checker must accept it; `planted.ts` then breaks one guarantee at a time.
 */
import type { Random } from '../../../base/ports/random';
import { timeOf } from '../../fault-injection/check/breaches';
import { BANK, LISTS } from '../../fault-injection/history/places';
import {
  ANY,
  coversKey,
  coversValue,
  TIMELINE,
  type Change,
  type EventRecord,
  type Found,
  type HistoryRecord,
  type Selection,
  type WriteRecord,
} from '../../fault-injection/history/record';

/** The watches' selections. The first is the reference watch. */
const WATCHES: readonly (Selection & { readonly client: string })[] = [
  { client: TIMELINE, range: '', label: '' },
  { client: 'watch-1', range: '/load/registers/', label: '' },
  { client: 'labels-1', range: '/load/registers/', label: 'blue' },
];
const CLIENTS = 40;
const ACCOUNTS = 5;
const LEASE_MS = 300;

/** Generates one operation per millisecond, with about 1.3 records each. */
export function soundHistory(operations: number, random: Random): HistoryRecord[] {
  return new ModelRun(random).run(operations);
}

class ModelRun {
  readonly #random: Random;
  readonly #records: HistoryRecord[] = [];
  readonly #states = new Map<string, Found>();
  readonly #ends = new Map<number, Change>();
  #revision = 1;
  #lockName = '';
  #holder = '';
  #nowMs = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  run(operations: number): HistoryRecord[] {
    this.#read('linearizable', { range: '', label: '' }, TIMELINE);
    for (const { client, range, label } of WATCHES) {
      this.#records.push({ kind: 'watch', client, atMs: 0.5, range, label, after: 1 });
    }
    this.#nowMs = 20;
    const accounts = Array.from({ length: ACCOUNTS }, (_, i) => `${BANK}${i}`);
    this.#write(accounts.map((key): Change => [key, `100 start${key}`, 0]));
    for (let i = 0; i < operations; i++) {
      this.#nowMs += 1;
      const end = this.#ends.get(this.#nowMs);
      if (end !== undefined) this.#apply([end]);
      this.#step(i);
    }
    this.#nowMs += 100;
    this.#read('final', { range: '/load/registers/', label: 'blue' }, 'informer-1', false);
    this.#read('final', { range: '', label: '' }, 'replica-1');
    this.#records.push({ kind: 'watchEnd', client: TIMELINE, atMs: this.#nowMs + 50, error: '' });
    return this.#records.sort((a, b) => timeOf(a) - timeOf(b));
  }

  #step(i: number): void {
    const dice = this.#random.below(100);
    const key = `/load/registers/${this.#random.below(20)}`;
    const value = `${this.#random.pick(['blue', 'red', 'green'])} v${i}`;
    const there = this.#states.get(key)?.[2] ?? 0;
    if (dice < 12) this.#write([[key, value, ANY]]);
    else if (dice < 22) this.#write([[key, value, there]]);
    else if (dice < 26) this.#write([[key, value, there + 1]], 'conflict');
    else if (dice < 30 && there > 0) this.#write([[key, '', there]]);
    else if (dice < 32) this.#write([[key, value, ANY]], 'unknown', this.#random.unit() < 0.5);
    else if (dice < 33) this.#write([[key, value, ANY]], 'refused');
    else if (dice < 40) this.#transfer(i);
    else if (dice < 44) this.#grow(i);
    else if (dice < 46) this.#lock(i);
    else if (dice < 47) this.#lease(i);
    else if (dice < 50) this.#read('linearizable', { range: '/load/registers/', label: 'blue' });
    else if (dice < 60) this.#read('linearizable', { range: key, label: '' }, undefined, false);
    else if (dice < 70) this.#read('session', { range: key, label: '' });
    else this.#read('linearizable', { range: key, label: '' });
  }

  /** Requests of one client never overlap: they are 40 ms apart and take 20 at most. */
  #call(client = `c${this.#nowMs % CLIENTS}`): Omit<WriteRecord, 'kind' | 'changes' | 'outcome'> {
    const startMs = this.#nowMs - this.#random.unit() * 10;
    const endMs = this.#nowMs + this.#random.unit() * 10;
    return { client, startMs, endMs, error: '', revision: this.#revision };
  }

  #write(
    changes: readonly Change[],
    outcome: WriteRecord['outcome'] = 'done',
    isDone = outcome === 'done',
  ): void {
    if (isDone) this.#apply(changes);
    const isTold = outcome === 'done' || outcome === 'conflict';
    const error = isTold ? '' : 'STORE_TIMEOUT';
    const revision = isTold ? this.#revision : 0;
    this.#records.push({ ...this.#call(), kind: 'write', changes, outcome, error, revision });
  }

  #apply(changes: readonly Change[]): void {
    this.#revision += 1;
    for (const [key, value] of changes) {
      const before = this.#states.get(key);
      const [, , , createRevision = this.#revision, version = 0] = before ?? [];
      if (value === '') this.#states.delete(key);
      else this.#states.set(key, [key, value, this.#revision, createRevision, version + 1]);
      for (const watch of WATCHES) this.#deliver(watch, key, before);
    }
  }

  #deliver(watch: Selection & { client: string }, key: string, before: Found | undefined): void {
    const [, value = '', , , version = 0] = this.#states.get(key) ?? [];
    const was = before !== undefined && coversValue(watch, before[1]);
    const is = coversValue(watch, value);
    if (!coversKey(watch, key) || (!was && !is)) return;
    this.#records.push({
      kind: 'event',
      client: watch.client,
      atMs: this.#nowMs + 2,
      key,
      type: is ? (was ? 'modified' : 'added') : 'deleted',
      revision: this.#revision,
      value: is ? value : '',
      // Like an API server's watch, which omits some fields.
      version: watch.label === '' ? version : 0,
      previous: watch.label === '' || !is ? (before?.[1] ?? '') : null,
    } satisfies EventRecord);
  }

  #read(
    freshness: 'linearizable' | 'session' | 'final',
    selection: Selection,
    client?: string,
    isTold = true,
  ): void {
    const found = [...this.#states.values()].filter(
      ([key, value]) => coversKey(selection, key) && coversValue(selection, value),
    );
    const revision = isTold ? this.#revision : 0;
    const call = { ...this.#call(client), revision };
    this.#records.push({ ...call, kind: 'read', ...selection, freshness, found });
  }

  #transfer(i: number): void {
    const from = this.#random.below(ACCOUNTS);
    const keys = [from, (from + 1) % ACCOUNTS].map((account) => `${BANK}${account}`);
    this.#write(
      keys.map((key, side): Change => {
        const [, value = '', modRevision = 0] = this.#states.get(key) ?? [];
        return [key, `${Number.parseInt(value, 10) + (side === 0 ? -1 : 1)} t${i}`, modRevision];
      }),
    );
  }

  #grow(i: number): void {
    const key = `${LISTS}${Math.floor(i / 500)}`;
    const [, value = '', modRevision = 0] = this.#states.get(key) ?? [];
    this.#write([[key, value === '' ? `w${i}` : `${value} w${i}`, modRevision]]);
  }

  /** As in the workload, each lock is used only briefly, because unknown outcomes accumulate. */
  #lock(i: number): void {
    const { client, startMs, endMs } = this.#call();
    const lock = `lock-${Math.floor(i / 1_000)}`;
    if (lock !== this.#lockName) this.#holder = '';
    this.#lockName = lock;
    const action = this.#random.pick(['take', 'free', 'look'] as const);
    const isFree = this.#holder === '';
    const isDone = action === 'look' || isFree === (action === 'take');
    if (isDone && action !== 'look') this.#holder = isFree ? client : '';
    const isUnknown = action !== 'look' && this.#random.below(20) === 0;
    const outcome = isUnknown ? 'unknown' : isDone ? 'done' : 'conflict';
    const holder = action === 'look' ? this.#holder : '';
    const call = { client, startMs, endMs, error: isUnknown ? '504' : '' };
    this.#records.push({ kind: 'lock', ...call, lock, action, outcome, holder });
  }

  /** Generates a lease with its key, an immediate renewal, and a timely expiry. */
  #lease(i: number): void {
    const key = `/load/leases/${i}`;
    const { startMs, endMs, client, error } = this.#call();
    const unseen = { revision: this.#revision, term: 0, arrivedMs: 0 };
    const lease = {
      kind: 'lease',
      client,
      error,
      leaseId: `${i}`,
      ttlMs: LEASE_MS,
      key,
      ...unseen,
    } as const;
    this.#records.push({ ...lease, startMs, endMs, action: 'grant' });
    this.#write([[key, `held ${i}`, 0]]);
    this.#records.push({ ...lease, startMs: endMs, endMs: endMs + 1, action: 'renew' });
    this.#ends.set(this.#nowMs + LEASE_MS + 20, [key, '', 0]);
  }
}
