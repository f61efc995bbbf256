/** Runs `keelson undelete` on a store in this process. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { compareBytes, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { withBackupVersions, type BackupVersions } from '../../../backup/read/backup-versions';
import type { KnownDelete } from '../../../admin/undelete/large-deletes';
import type { Retained } from '../../../admin/undelete/retained';
import type { KeyRange, Operation, Revision, Txn, TxnKv } from '../../../store';
import { MemoryEngine } from '../../../store/engine';
import { isInRange } from '../../../store/key-range';
import { openLocalStore } from '../../../store/replica';
import type { StoredVersion } from '../../../store/version-size';
import type { ListReport } from './list';
import type { Parts, UndeleteFlags } from './parts';
import type { Report } from './restore';
import { undelete } from './run';
import { scopeOf } from './target';

const DEFAULTS = { dataDir: '', etcdPrefix: '/registry', show: 1000 };
export const APP = { prefix: '/app/' };
export const SHOP = { namespace: 'shop' };
/** Selects every deletion of a history that is not compacted. */
export const EVER = { since: { revision: 1 } };
export const deletedBy = (from: number, to = from) => ({ deleted: { from, to } });
export const NAMESPACE = '/registry/namespaces/shop';
export const rangeOf = (prefix: string): KeyRange =>
  scopeOf(undefined, { ...DEFAULTS, prefix }).range;
export const object = (uid: string, owner?: string, deletionTimestamp?: string): string =>
  JSON.stringify({
    metadata: { uid, deletionTimestamp, ownerReferences: owner && [{ uid: owner, name: owner }] },
  });
export const terminating = (uid: string): string => object(uid, undefined, '2027-01-01T00:00:00Z');

type Replaceable =
  Exclude<keyof Retained, 'kv' | 'close' | 'clusterId'> | 'pastKv' | 'largeDeletes' | 'openBackup';

type LocalKv = Awaited<ReturnType<typeof openLocalStore>>['kv'];

/** Lets every wait pass at once. */
class HastyClock extends RealClock {
  #nowMs = 0;
  override monotonicMs = (): number => this.#nowMs;
  override after(ms: number, run: () => void): () => void {
    this.#nowMs += ms;
    return super.after(0, run);
  }
}

/** Holds back each watch's events until it asks for progress, as a large delete can. */
export function delayWatches(kv: Pick<TxnKv, 'watch'>): void {
  const start = kv.watch.bind(kv);
  kv.watch = (...call) => {
    const watch = start(...call);
    let asked: PromiseWithResolvers<void> = Promise.withResolvers();
    return {
      close: () => {
        asked.resolve();
        watch.close();
      },
      requestProgress: () => {
        asked.resolve();
        return watch.requestProgress();
      },
      async *[Symbol.asyncIterator]() {
        for await (const batch of watch) {
          await asked.promise;
          if (batch.kind === 'progress') asked = Promise.withResolvers();
          yield batch;
        }
      },
    };
  };
}

/** The parts that a test may replace, for a store without times or further members. */
function defaultParts(kv: LocalKv): { -readonly [Name in Replaceable]: Parts[Name] } {
  return {
    pastKv: kv,
    absent: [],
    eventsRevision: 1,
    revisionBefore: () => 0,
    grantOf: async (leaseId) => (await kv.retained.leaseGrants([leaseId])).find(Boolean),
    timeOf: () => undefined,
    largeDeletes: () => Promise.resolve([]),
    openBackup: (path, use) => withBackupVersions(path, {}, use),
  };
}

/** A store, and the ways to change it and to run the command. */
export async function open(t: Pick<Test, 'teardown'>) {
  const random = new SeededRandom('undelete');
  const local = await openLocalStore({
    engine: new MemoryEngine(),
    clock: new RealClock(),
    random,
  });
  t.teardown(() => local.close());
  const kv: TxnKv = local.kv;
  const txn = kv.txn.bind(kv);
  const change = async (operation: Operation) =>
    (await txn({ compare: [], success: [operation], failure: [] })).revision;
  const put = (key: string, value = 'secret', leaseId = NO_ID) =>
    change({ kind: 'put', key: utf8(key), value: utf8(value), leaseId, withPrevious: false });
  const lines: string[] = [];
  const say = (line: string): number => lines.push(line);
  const replaceable = defaultParts(local.kv);
  const command = (given: Partial<UndeleteFlags>, answer: (() => unknown) | null, key?: string) => {
    const flags = { ...DEFAULTS, ...given };
    const confirm = answer === null ? undefined : async () => (await answer()) !== false;
    const parts = {
      ...replaceable,
      kv,
      clusterId: '1',
      enteredMs: 0,
      clock: new HastyClock(),
      say,
      warn: say,
      confirm,
    };
    return undelete(scopeOf(key, flags), flags, parts);
  };
  return {
    parts: replaceable,
    kv,
    put,
    lines,
    remove: (prefix: string) =>
      change({ kind: 'deleteRange', range: rangeOf(prefix), withPrevious: false }),
    get: async (key: string) => (await kv.get(utf8(key))).keyValue,
    read: async (key: string) =>
      Buffer.from((await kv.get(utf8(key))).keyValue?.value ?? utf8('-')).toString(),
    count: async () => (await kv.count(rangeOf('/'))).count,
    async fill(count: number, value?: string) {
      for (let i = 0; i < count; i++) await put(`/app/${i}`, value);
    },
    /** `hook` replaces the command's transactions. */
    onTxn(hook: (send: () => ReturnType<typeof txn>, call: number, sent: Txn) => unknown) {
      let calls = 0;
      kv.txn = (sent) => hook(() => txn(sent), ++calls, sent) as ReturnType<typeof txn>;
    },
    delayWatches: () => delayWatches(kv),
    /** `answer` runs at the question, and confirms unless it returns false. Null: no terminal. */
    run: (
      given: Partial<UndeleteFlags>,
      answer: (() => unknown) | null = () => true,
      key?: string,
    ) => command(given, answer, key).then(asRestore),
    /** Runs it without a selection, on a terminal where it must not ask. */
    list: (given: Partial<UndeleteFlags>) =>
      command(given, () => assert.fail('a list asks nothing')).then(asList),
  };
}

export function asRestore(report: Report | ListReport): Report {
  assert.ok('plan' in report, 'the flags select something');
  return report;
}

export function asList(report: Report | ListReport): ListReport {
  assert.ok(!('plan' in report), 'the flags select nothing');
  return report;
}

/** A row of a member's list of large deletes. */
export function known(range: string, keys: number, revision: number): KnownDelete {
  const time = '2027-01-02T05:11:54.000Z';
  return { range, keys, revision, time, member: 'm', client: 'host:1', user: 'ann', method: 'txn' };
}

/** A store whose backups are kept in memory, each behind an empty file. */
export async function openWithBackups(t: Test) {
  const s = await open(t);
  const directory = t.testdir({ 'notes.txt': 'text', 'a.snapshot.partial': '' });
  const backups = new Map<string, BackupVersions>();
  let compactRevision = 1 as Revision;
  s.parts.openBackup = async (path, use) => {
    const backup = backups.get(path);
    if (backup === undefined) throw new CommandError(`${path} is corrupt.`);
    return use(backup);
  };
  const save = async (name: string, clusterId = '1') => {
    const revision = await s.kv.currentRevision();
    const current = (await s.kv.list(rangeOf('/'))).keyValues.map((keyValue) => ({ keyValue }));
    const parts = { current, history: [] as StoredVersion[] };
    const watch = s.kv.watch(rangeOf('/'), { startRevision: compactRevision });
    void watch.requestProgress();
    for await (const batch of watch) {
      if (batch.kind === 'progress') break;
      for (const { keyValue, previous } of batch.events) {
        if (previous)
          parts.history.unshift({ keyValue: previous, supersededMain: keyValue.modRevision });
      }
    }
    const versions: BackupVersions['versions'] = async function* (part, range) {
      const found = parts[part].filter(({ keyValue }) => isInRange(keyValue.key, range));
      yield await Promise.resolve(
        found.sort((a, b) => compareBytes(a.keyValue.key, b.keyValue.key)),
      );
    };
    const path = join(directory, `${name}.snapshot`);
    writeFileSync(path, '');
    backups.set(path, { revision, compactRevision, clusterId, madeMs: 1, warnings: [], versions });
    return path;
  };
  const compact = async () => s.kv.compact((compactRevision = await s.put('/other')));
  return { ...s, directory, backups, save, compact };
}
