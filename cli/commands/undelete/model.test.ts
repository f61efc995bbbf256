/**
 * Checks `keelson undelete` against a model, on generated histories. The model is the list of the
 * store's states, one for each revision. `KEELSON_SEEDS=7..8` repeats a seed.
 */
import assert from 'node:assert/strict';
import t from 'tap';
import { CommandError } from '../../../base/failure';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import type { DeletionRow } from '../../../admin/undelete/deletion-list';
import type { Span } from '../../../admin/undelete/past';
import type { Revision } from '../../../store';
import type { UndeleteFlags } from './parts';
import type { Report } from './restore';
import { APP, open, rangeOf } from './test-support';

type State = ReadonlyMap<string, string>;
type Store = Awaited<ReturnType<typeof open>>;
type Flags = Partial<UndeleteFlags>;
interface Delete {
  readonly revision: number;
  readonly key: string;
  readonly value: string;
}

const KEYS = ['a', 'b', 'c'].flatMap((group) => [0, 1, 2, 3, 4].map((i) => `/app/${group}/${i}`));
const [FIRST_SEED = 0, END_SEED = isLongRun ? 150 : 6] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
const STEPS = 60;
const seen = new Set<string>();

class World {
  readonly s: Store;
  readonly random: SeededRandom;
  readonly states: State[] = [new Map(), new Map()];
  readonly deletes: Delete[] = [];
  oldest = 1;
  #values = 0;

  constructor(s: Store, random: SeededRandom) {
    this.s = s;
    this.random = random;
  }

  get now(): State {
    return this.states.at(-1)!;
  }

  below(count: number): number {
    return count === 0 ? 0 : this.random.below(count);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  /** Reads the new revisions' states by plain lists, which undelete's search does not use. */
  async record(): Promise<void> {
    const last = await this.s.kv.currentRevision();
    for (let revision = this.states.length; revision <= last; revision++) {
      const listed = await this.s.kv.list(rangeOf('/app/'), { revision: revision as Revision });
      const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
      const state = new Map(listed.keyValues.map(({ key, value }) => [text(key), text(value)]));
      for (const [key, value] of this.now) {
        if (!state.has(key)) this.deletes.push({ revision, key, value });
      }
      this.states.push(state);
    }
  }

  put(key = this.pick(KEYS), leaseId?: string): Promise<number> {
    return this.s.put(key, `v${this.#values++}`, leaseId);
  }

  async change(): Promise<void> {
    const { s } = this;
    const leases = (await s.kv.leaseList()).leaseIds;
    const changes: (() => Promise<unknown>)[] = [
      () => this.put(),
      () => Promise.all(KEYS.filter(() => this.below(3) > 0).map((key) => this.put(key))),
      () => this.put('/other'),
      () => s.remove(this.pick(KEYS)),
      () => s.remove(this.pick(['/app/', '/app/a/', '/app/b/'])),
      async () => {
        for (const key of [...this.now.keys()].slice(this.below(KEYS.length))) {
          await s.remove(key);
          if (this.below(6) === 0) await this.put(this.pick(['/other', '/app/busy']));
        }
      },
      async () => {
        const { leaseId } = await s.kv.grantLease(3600);
        for (let i = this.below(3); i >= 0; i--) await this.put(undefined, leaseId);
        if (this.below(3) === 0) await s.kv.revokeLease(leaseId);
      },
      async () => leases.length > 0 && s.kv.revokeLease(this.pick(leases.toSorted())),
    ];
    await this.pick(changes)();
    await this.record();
  }

  async compact(): Promise<void> {
    const revision = this.oldest + this.below(this.states.length - this.oldest);
    if (revision > this.oldest) await this.s.kv.compact(revision as Revision);
    this.oldest = revision;
  }

  flags(): Flags {
    const [from = 1, to = 1] = [0, 0]
      .map(() => 1 + this.below(this.states.length - 1))
      .sort((a, b) => a - b);
    const kept = this.deletes.filter(({ revision }) => revision >= this.oldest);
    const absent = kept.filter(({ key }) => !this.now.has(key));
    const at = absent[this.below(absent.length)]?.revision ?? from;
    const wishes = [
      { deleted: { from, to } },
      { deleted: { from: at, to: at } },
      { revision: to },
      { revision: Math.max(at - 1, 1) },
    ];
    return {
      ...APP,
      ...this.pick(wishes),
      overwrite: this.below(5) === 0,
      withoutLease: this.below(2) === 0,
      yes: this.below(3) > 0,
    };
  }

  /** Runs the command, at whose question another client may act, and checks all that it did. */
  async restore(flags: Flags): Promise<Report | undefined> {
    const before = this.now;
    const deletes = [...this.deletes];
    let asked = before;
    const answer = async () => {
      // The plan is likely to have a key that is absent.
      const key = this.pick(KEYS.filter((each) => !before.has(each)));
      if (this.below(2) === 0) await this.put(key).then(() => this.change());
      asked = this.now;
    };
    const report = await this.s.run(flags, answer).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
    });
    await this.record();
    if (report?.result === undefined) assert.deepEqual(this.now, asked, 'it wrote nothing');
    if (report === undefined) return undefined;
    for (const name of [...Object.keys(report.plan), ...Object.keys(report.result ?? {})])
      seen.add(name);
    seen.add(report.failure === undefined ? 'success' : 'failure');
    this.#checkWrites(flags, before, asked);
    if (report.failure === undefined) this.#checkSuccess(flags, before, deletes);
    if (report.result !== undefined && asked === before) this.#checkMissing(flags, report);
    return report;
  }

  #checkWrites(flags: Flags, before: State, asked: State): void {
    const span = flags.deleted;
    for (const key of asked.keys()) assert.ok(this.now.has(key), `${key} was not deleted`);
    for (const [key, value] of this.now) {
      if (asked.get(key) === value) continue;
      assert.equal(asked.get(key), before.get(key), `the other writer of ${key} wins`);
      assert.ok(flags.overwrite === true || !asked.has(key), `${key} is not overwritten unasked`);
      if (span === undefined) assert.equal(value, this.states[flags.revision!]?.get(key));
      else assert.equal(value, lastIn(this.deletes, span).get(key), `${key} was in the deletion`);
      if (span === undefined || asked.has(key)) continue;
      const last = this.deletes.findLast((each) => each.key === key);
      assert.equal(value, last?.value, `${key} has its last value`);
    }
  }

  #checkSuccess(flags: Flags, before: State, deletes: readonly Delete[]): void {
    const span = flags.deleted;
    const wanted = span === undefined ? this.states[flags.revision!]! : lastIn(deletes, span);
    for (const [key, value] of wanted) {
      assert.ok(this.now.has(key), `${key} is back`);
      if (before.has(key)) continue;
      assert.equal(this.now.get(key), value, `${key} has the value that was asked for`);
    }
  }

  #checkMissing({ revision }: Flags, report: Report): void {
    const kept = this.deletes.filter((each) => each.revision >= this.oldest).map(({ key }) => key);
    const all = new Set([...kept, ...(this.states[revision ?? 0]?.keys() ?? [])]);
    assert.equal(report.missing.count, [...all].filter((key) => !this.now.has(key)).length);
  }

  /** The rows of a list, which must write nothing. */
  async #rows(flags: Flags): Promise<readonly DeletionRow[]> {
    const hasDeletes = this.deletes.some(({ revision }) => revision >= this.oldest);
    if (!hasDeletes) return [];
    const { deletions } = await this.s.list({ ...flags, yes: true });
    assert.equal(await this.s.kv.currentRevision(), this.states.length - 1, 'it wrote nothing');
    return deletions;
  }

  /** Passes the `--since` of a listed deletion, which must do what its row says. */
  async followRow(): Promise<void> {
    const flags = { ...APP, show: 3, withoutLease: this.below(2) === 0 };
    const rows = await this.#rows(flags);
    if (rows.length === 0) return;
    const row = this.pick(rows);
    assert.ok('since' in row);
    const before = this.now;
    const deleted = lastIn(this.deletes, { from: row.since, to: Infinity });
    const absent = [...deleted.keys()].filter((key) => !before.has(key));
    const own = this.deletes.filter(({ revision }) => row.from <= revision && revision <= row.to);
    assert.equal(row.keys, own.length);
    assert.equal(row.restores + row.skips, absent.length);
    const { failure } = await this.s.run({ ...flags, since: { revision: row.since } });
    await this.record();
    const written = [...this.now].filter(([key]) => !before.has(key));
    assert.equal(written.length, row.restores);
    for (const [key, value] of written) assert.equal(value, deleted.get(key));
    assert.equal(failure !== undefined, row.skips > 0);
    if (row.restores > 0) seen.add('row restores');
    if (row.skips > 0) seen.add('row skips');
  }

  /** Passes each listed `--deleted`, which must bring back every key that is kept. */
  async restoreAll(): Promise<void> {
    const flags = { ...APP, withoutLease: true };
    for (const { from, to } of await this.#rows(flags)) {
      await this.restore({ ...flags, deleted: { from, to }, yes: true });
    }
    for (const { key, revision } of this.deletes) {
      assert.ok(revision < this.oldest || this.now.has(key), `${key} could be restored`);
    }
  }
}

/** Each key's value at its last delete in these revisions. */
function lastIn(deletes: readonly Delete[], { from, to }: Span): State {
  const within = deletes.filter(({ revision }) => from <= revision && revision <= to);
  return new Map(within.map(({ key, value }) => [key, value]));
}

t.setTimeout(280_000);

t.test('generated histories', { timeout: 280_000 }, async (t) => {
  for (let seed = FIRST_SEED; seed < END_SEED; seed++) {
    const closers: (() => unknown)[] = [];
    const s = await open({ teardown: (close) => void closers.push(close) });
    const world = new World(s, new SeededRandom(`undelete ${seed}`));
    const run = async () => {
      for (let step = 0; step < STEPS; step++) {
        const dice = world.below(18);
        if (dice === 0) await world.compact();
        else if (dice < 3) await world.followRow();
        else if (dice < 8) await world.restore(world.flags());
        else await world.change();
      }
      await world.restoreAll();
    };
    await t.resolves(run, `seed ${seed}`);
    if (!t.passing()) {
      t.comment(s.lines.slice(-40).join('\n'));
      return;
    }
    for (const close of closers) await close();
  }
  const expected = [
    'rewritten',
    'leaseGone',
    'changed',
    'overwrite',
    'older',
    'success',
    'failure',
    'row restores',
    'row skips',
  ];
  if (process.env['KEELSON_SEEDS'] === undefined)
    t.same(
      expected.filter((name) => !seen.has(name)),
      [],
    );
});
