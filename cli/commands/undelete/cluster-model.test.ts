/**
 * Checks the definition of `--since` on simulated members, through their retention, times, users,
 * restarts and defrag. The model is the list of all deletes, each with its true time.
 * `KEELSON_SEEDS=7..8` repeats a seed.
 */
import assert from 'node:assert/strict';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { CommandError } from '../../../base/failure';
import { realCredentials } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { openRetained } from '../../../admin/undelete/retained';
import { readingBoth } from '../../../admin/undelete/past-kv';
import type { Operation, Revision } from '../../../store';
import type { AuthChange } from '../../../store/auth';
import { SimReplicas } from '../../../store/test-support/sim-replicas';
import { DEFAULT_TUNING } from '../../../store/tuning';
import { createKvClient, withLogin } from '../../../store/wire';
import type { ListReport } from './list';
import type { UndeleteFlags } from './parts';
import { undelete } from './run';
import type { Since } from './since-flag';
import { APP, asList, asRestore, delayWatches, rangeOf } from './test-support';
import { scopeOf } from './target';

interface Held {
  readonly value: string;
  /** Which grant of {@link LEASE} the key has; 0 for none. */
  readonly lease: number;
}
interface Delete extends Held {
  readonly key: string;
  readonly revision: number;
  readonly timeMs: number;
}

const KEYS = ['a', 'b'].flatMap((group) => [0, 1, 2].map((i) => `/app/${group}/${i}`));
const LEASE = '0000000000001234';
const MINUTE = 60_000;
const TUNING = { ...DEFAULT_TUNING, undeleteBatch: { keys: 2, bytes: 1_000 } };
const [FIRST_SEED = 0, END_SEED = isLongRun ? 60 : 6] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
const STEPS = 70;
const seen = new Set<string>();

class World {
  readonly random: SeededRandom;
  readonly cluster: SimReplicas;
  readonly keptMs: number;
  readonly lines: string[] = [];
  readonly deletes: Delete[] = [];
  now = new Map<string, Held>();
  revision = 1;
  compacted = 0;
  /** The compact revision at each member's last defrag. */
  readonly erased = new Map<string, number>();
  /** The store's revision when the user `app` last got its permission. */
  granted = 1;
  grants = 0;
  hasLease = false;
  #values = 0;
  readonly #process;

  constructor(seed: number) {
    this.random = new SeededRandom(`since ${seed}`);
    this.keptMs = [360 * MINUTE, MINUTE, 0][seed % 3]!;
    const config = { undeleteKeptMs: this.keptMs, historyKeptMs: 0 };
    this.cluster = new SimReplicas(`since ${seed}`, seed % 2 === 0 ? 3 : 1, config);
    const isPassword = (password: string, hash: string) => Promise.resolve(password === hash);
    this.cluster.credentials = { ...realCredentials(4), isPassword };
    this.#process = this.cluster.simulator.process('user');
  }

  get nowMs(): number {
    return this.#process.clock.wallMs();
  }

  get running() {
    return this.cluster.members.filter(({ replica }) => replica !== undefined);
  }

  get kv() {
    return this.running[0]!.replica!.kv;
  }

  run<T>(work: Promise<T>): Promise<T> {
    return this.cluster.simulator.runUntilSettled(work, 10 * MINUTE);
  }

  async start(): Promise<void> {
    await this.cluster.startAll().then(() => this.cluster.leader());
    await this.#auth(
      { kind: 'userAdd', user: 'root', passwordHash: 'secret' },
      { kind: 'userGrantRole', user: 'root', role: 'root' },
      { kind: 'roleAdd', role: 'app' },
      this.#permission,
      ...this.#user,
      { kind: 'enable', tokenSecret: '0'.repeat(64) },
    );
  }

  async step(): Promise<void> {
    const { random, cluster } = this;
    const put = () => this.run(this.#put(random.pick(KEYS), random.below(5) === 0));
    const fill = async () => {
      for (const key of KEYS) if (!this.now.has(key)) await this.run(this.#put(key, false));
    };
    const remove = () => this.run(this.#remove(random.pick(['/app/', '/app/a/', ...KEYS])));
    const wait = () => cluster.simulator.runFor(random.pick([500, 3_000, 12_000]));
    const restore = () => this.#restore();
    const common = [put, put, fill, fill, remove, remove, remove, wait, wait, restore, restore];
    const rare = [this.#compact, this.#defrag, this.#restart, this.#regrant, this.#reuseLease];
    await random.pick([...common, restore, ...rare.map((each) => each.bind(this))])();
  }

  get #user(): AuthChange[] {
    return [
      { kind: 'userAdd', user: 'app', passwordHash: 'secret' },
      { kind: 'userGrantRole', user: 'app', role: 'app' },
    ];
  }

  get #permission(): AuthChange {
    const permission = { kind: 'readWrite', range: rangeOf('/app/') } as const;
    return { kind: 'roleGrantPermission', role: 'app', permission };
  }

  /** Sent together, so that one batch may have them all. */
  async #auth(...changes: AuthChange[]): Promise<void> {
    await this.run(Promise.all(changes.map((change) => this.kv.changeAuth(change))));
  }

  async #regrant(): Promise<void> {
    const revoke = { kind: 'roleRevokePermission', role: 'app', range: rangeOf('/app/') } as const;
    const ways: AuthChange[][] = [
      [this.#permission, this.#user[1]!],
      [{ kind: 'userDelete', user: 'app' }, ...this.#user],
      [revoke, this.#permission],
    ];
    const way = this.random.below(ways.length);
    await this.#auth(...ways[way]!);
    if (way > 0) this.granted = this.revision;
  }

  async #write(operation: Operation): Promise<void> {
    await this.kv.txn({ compare: [], success: [operation], failure: [] });
  }

  async #put(key: string, isLeased: boolean): Promise<void> {
    const leaseId = isLeased && this.hasLease ? LEASE : NO_ID;
    const value = utf8(`v${this.#values++}`);
    await this.#write({ kind: 'put', key: utf8(key), value, leaseId, withPrevious: false });
    await this.#record();
  }

  async #remove(prefix: string): Promise<void> {
    const timeMs = this.nowMs;
    await this.#write({ kind: 'deleteRange', range: rangeOf(prefix), withPrevious: false });
    await this.#record(timeMs);
  }

  async #reuseLease(): Promise<void> {
    const timeMs = this.nowMs;
    if (this.hasLease) await this.run(this.kv.revokeLease(LEASE).then(() => this.#record(timeMs)));
    await this.run(this.kv.grantLease(1_000_000, { leaseId: LEASE }));
    this.hasLease = true;
    this.grants++;
  }

  /** Reads the state by a plain list. At most the last revision has deleted keys. */
  async #record(timeMs = this.nowMs): Promise<void> {
    const { keyValues, revision } = await this.kv.list(rangeOf('/app/'));
    const state = new Map<string, Held>();
    for (const { key, value, leaseId } of keyValues) {
      const lease = leaseId === NO_ID ? 0 : this.grants;
      state.set(fromUtf8(key), { value: fromUtf8(value), lease });
    }
    for (const [key, held] of this.now) {
      if (!state.has(key)) this.deletes.push({ ...held, key, revision, timeMs });
    }
    this.now = state;
    this.revision = revision;
  }

  async #compact(): Promise<void> {
    if (this.random.below(3) > 0) await this.run(this.#put('/other', false));
    if (this.revision <= this.compacted) return;
    await this.run(this.kv.compact((this.compacted = this.revision) as Revision));
  }

  async #defrag(): Promise<void> {
    const count = 1 + this.random.below(3);
    await this.#compact();
    for (const { name, replica } of this.running.slice(0, count)) {
      await this.run(replica!.kv.currentRevision().then(() => replica!.kv.retained.erase()));
      this.erased.set(name, this.compacted);
    }
  }

  /** All members stop or crash, and after a while a majority or all are back. */
  async #restart(): Promise<void> {
    const { cluster, random } = this;
    const downMs = random.pick([0, 30_000, 90 * MINUTE]);
    const count = 2 + random.below(2);
    for (const member of this.running) {
      if (random.below(2) === 0) cluster.kill(member);
      else await cluster.stop(member);
    }
    await cluster.simulator.runFor(downMs);
    for (const member of cluster.members.slice(0, count)) await cluster.start(member);
    await cluster.leader();
    await this.run(this.#record());
  }

  async #command(user: string, given: Partial<UndeleteFlags>, race?: () => Promise<void>) {
    const { clock } = this.#process;
    const network = withLogin(this.cluster.network.of(this.#process), { user, password: 'secret' });
    const access = { network, endpoints: this.running.map(({ address }) => address) };
    const kv = createKvClient({ ...access, clock, random: this.random.fork('client') });
    const txn = kv.txn.bind(kv);
    let calls = 0;
    if (race !== undefined) {
      delayWatches(kv);
      kv.txn = (sent) => txn(sent).finally(() => (calls++ === 0 ? race() : undefined));
    }
    const enteredMs = this.nowMs;
    const retained = await openRetained(access, kv, clock);
    const flags = { ...APP, dataDir: '', etcdPrefix: '/registry', show: 100, ...given };
    const say = (line: string): number => this.lines.push(line);
    return undelete(scopeOf(undefined, flags), flags, {
      ...retained,
      kv,
      clock,
      enteredMs,
      say,
      warn: say,
      tuning: TUNING,
      pastKv: readingBoth(kv, retained.kv),
      largeDeletes: () => Promise.resolve([]),
      openBackup: () => assert.fail('no backup is named'),
    })
      .catch((error: unknown) => {
        if (!(error instanceof CommandError)) throw error;
        assert.match(error.message, /compacted|No deletion/);
        say(error.message);
        return undefined;
      })
      .finally(() => [retained, kv].forEach((each) => each.close()));
  }

  async #restore(): Promise<void> {
    const { random, deletes } = this;
    if (deletes.length === 0) return;
    const first = random.pick(deletes.slice(-random.pick([1, 6, 20])));
    const forms: (Since | undefined)[] = [
      { revision: first.revision },
      { timeMs: first.timeMs },
      { ageMs: this.nowMs - first.timeMs },
      undefined,
    ];
    const since = random.pick(forms);
    const user = random.pick(['root', 'app']);
    const flags = { ...(since && { since }), yes: true, withoutLease: random.below(3) > 0 };
    const before = this.now;
    const earlier = [...deletes];
    let raced: string | undefined;
    const race = async () => {
      await this.#record();
      raced = KEYS.findLast((key) => !this.now.has(key));
      if (raced !== undefined) await this.#put(raced, false).then(() => this.#remove(raced!));
    };
    this.lines.push(`--- ${user} ${JSON.stringify(flags)} for revision ${first.revision}`);
    const output = await this.run(this.#command(user, flags, random.below(3) ? undefined : race));
    await this.run(this.#record());
    this.#checkWrites(before, user);
    if (since === undefined) {
      assert.deepEqual(this.now, before, 'a list writes nothing');
      if (output !== undefined) this.#checkTimes(asList(output));
      return;
    }
    const report = output && asRestore(output);
    const isSuccess = report !== undefined && report.failure === undefined;
    seen.add(`${Object.keys(since)[0]} ${isSuccess ? 'succeeds' : 'fails'}`);
    for (const name of Object.keys({ ...report?.plan, ...report?.result })) seen.add(name);
    const wanted = earlier.filter(
      ({ revision, key }) => revision >= first.revision && !before.has(key),
    );
    if (isSuccess) for (const { key } of wanted) assert.ok(this.now.has(key), `${key} is back`);
    const hidden = user === 'root' ? 0 : Math.min(this.granted, this.compacted);
    const isOutOfReach = first.revision < this.#erasedByAll || first.revision <= hidden;
    if (isOutOfReach) assert.equal(report, undefined, 'the history does not reach that far');
    const isPlain = 'revision' in since && flags.withoutLease && raced === undefined;
    if (isPlain && this.#mustHave(first, user)) assert.ok(isSuccess, 'the history has it');
  }

  get #erasedByAll(): number {
    return Math.min(...this.running.map(({ name }) => this.erased.get(name) ?? 0));
  }

  #mustHave({ revision, timeMs }: Delete, user: string): boolean {
    if (revision > this.compacted) return true;
    const isKept = this.running.some(({ name }) => revision > (this.erased.get(name) ?? 0));
    const isAllowed = user === 'root' || revision > this.granted;
    return isKept && isAllowed && this.nowMs - timeMs < this.keptMs - 15_000;
  }

  #checkWrites(before: ReadonlyMap<string, Held>, user: string): void {
    for (const [key, held] of before) assert.deepEqual(this.now.get(key), held, `${key} stays`);
    for (const [key, { value, lease }] of this.now) {
      if (before.has(key)) continue;
      const last = this.deletes.findLast((each) => each.key === key)!;
      assert.equal(value, last.value, `${key} has its last value`);
      assert.equal(lease, last.lease === this.grants ? last.lease : 0, `${key} has its own lease`);
      if (user === 'root' || last.revision > this.compacted) continue;
      assert.ok(last.revision > this.granted, `${key} was deleted after the user's permission`);
      seen.add('compacted, for a user');
    }
  }

  #checkTimes({ deletions }: ListReport): void {
    for (const { from: since, time } of deletions) {
      seen.add(time === undefined ? 'no time' : 'time');
      if (time === undefined) continue;
      const { timeMs } = this.deletes.find(({ revision }) => revision === since)!;
      const lateMs = Date.parse(time) - timeMs;
      const lateMsMax = 10_000 + Math.max(10_000, (this.nowMs - timeMs) / 60);
      assert.ok(lateMs >= 0 && lateMs <= lateMsMax, `revision ${since} is ${lateMs} ms late`);
    }
  }
}

t.setTimeout(280_000);

t.test('generated incidents', { timeout: 280_000 }, async (t) => {
  for (let seed = FIRST_SEED; seed < END_SEED; seed++) {
    const world = new World(seed);
    const run = async () => {
      await world.start();
      for (let step = 0; step < STEPS; step++) await world.step();
      assert.deepEqual(world.cluster.failures, []);
    };
    await t.resolves(run, `seed ${seed}`);
    if (!t.passing()) {
      t.comment(world.lines.slice(-30).join('\n'));
      return;
    }
  }
  const outcomes = ['revision', 'timeMs', 'ageMs'].flatMap((form) => [
    `${form} succeeds`,
    `${form} fails`,
  ]);
  const rare = ['changed', 'leaseGone', 'compacted, for a user', 'time', 'no time'];
  const expected = isLongRun ? [...outcomes, ...rare] : ['revision succeeds', 'time'];
  if (process.env['KEELSON_SEEDS'] !== undefined) return;
  t.same(
    expected.filter((name) => !seen.has(name)),
    [],
  );
});
