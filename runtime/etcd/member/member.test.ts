import fs from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { storeError } from '../../../store';
import { historyOf } from '../../../setup/settings/history';
import { recordDismissal, rejectDismissed } from '../../../setup/data-dir/etcd/dismissal';
import { etcdIdentityOf, type BootstrapFlags } from '../../../setup/data-dir/etcd/identity';

const A = 'https://10.0.0.1:2380';
const B = 'https://10.0.0.2:2380';
const FLAGS = { name: 'a', initialCluster: `a=${A},b=${B}`, initialAdvertisePeerUrls: A };

t.test('all members derive the same ids from --initial-cluster and its token', (t) => {
  const a = etcdIdentityOf(FLAGS);
  const b = etcdIdentityOf({
    name: 'b',
    initialCluster: `b=${B},a=${A}`,
    initialAdvertisePeerUrls: B,
  });
  t.same([b.clusterId, b.members], [a.clusterId, a.members]);
  t.same(a.members, [
    { memberId: a.memberId, name: 'a', address: '10.0.0.1:2380' },
    { memberId: b.memberId, name: 'b', address: '10.0.0.2:2380' },
  ]);
  t.not(etcdIdentityOf({ ...FLAGS, initialClusterToken: 'x' }).clusterId, a.clusterId);
  t.not(etcdIdentityOf({ ...FLAGS, initialCluster: `a=${A}` }).clusterId, a.clusterId);
  t.has(etcdIdentityOf({}), {
    members: [{ name: 'default', address: 'localhost:2380' }],
    directory: resolve('default.etcd/keelson'),
  });
  t.end();
});

t.test('bootstrap flags that contradict each other are errors', (t) => {
  const cases: readonly (readonly [BootstrapFlags, RegExp])[] = [
    [{ name: 'c' }, /--name is "c", but --initial-cluster lists only: "a", "b"/],
    [{ initialAdvertisePeerUrls: B }, /They must match/],
    [{ initialAdvertisePeerUrls: 'http://10.0.0.1:2380' }, /They must match/],
    [{ initialCluster: `a=${A},b=${A}` }, /10.0.0.1:2380 twice/],
    [{ initialCluster: A }, /entries name=URL/],
    [{ initialCluster: 'a=https://10.0.0.1' }, /--initial-cluster must have URLs/],
  ];
  for (const [flags, error] of cases) t.throws(() => etcdIdentityOf({ ...FLAGS, ...flags }), error);
  t.end();
});

t.test('history is kept by time, by revisions or forever, as etcd reads the settings', (t) => {
  const of = (autoCompactionRetention: string, autoCompactionMode?: 'periodic' | 'revision') =>
    historyOf({ autoCompactionRetention, ...(autoCompactionMode && { autoCompactionMode }) });
  t.strictSame(historyOf({}), {});
  t.strictSame(historyOf({ compactionKeepRevisions: 0 }), { historyKeptRevisions: 0 });
  t.strictSame(of('0'), { historyKeptMs: 0 });
  t.strictSame(of('0s'), { historyKeptMs: 0 });
  t.strictSame(of('0', 'revision'), { historyKeptMs: 0 });
  t.strictSame(of('2'), { historyKeptMs: 7_200_000, compactEveryMs: 3_600_000 });
  t.strictSame(of('1m30s', 'periodic'), { historyKeptMs: 90_000, compactEveryMs: 90_000 });
  t.strictSame(of('1000', 'revision'), { historyKeptRevisions: 1000, compactEveryMs: 300_000 });
  for (const text of ['-1', '-1h', '1d', '']) t.throws(() => of(text), /number of hours/, text);
  t.throws(() => of('1h', 'revision'), /number of revisions/);
  t.throws(() => historyOf({ autoCompactionMode: 'revision' }), /requires/);
  t.throws(() => historyOf({ autoCompactionRetention: '1', compactionKeepRevisions: 1 }), /both/);
  t.end();
});

t.test('a dismissal prevents further starts, also that of 0.10.0', (t) => {
  const root = t.testdir({ new: {}, old: { removed: '' }, copy: { rejected: 'An old copy.' } });
  const logger = { ...nullLogger };
  const warnings = t.capture(logger, 'warn');
  const dismiss = () =>
    recordDismissal(join(root, 'new'), storeError('STORE_MEMBER_REMOVED', 'removed'), logger);
  const fullDisk = t.capture(fs, 'renameSync', () => {
    throw Object.assign(new Error('no space'), { code: 'ENOSPC', errno: -28, syscall: 'rename' });
  });
  dismiss();
  fullDisk.restore();
  t.equal(warnings().length, 1, 'a full disk is only logged');
  dismiss();
  const removed = (file: string) => ({ code: 'STORE_MEMBER_REMOVED', message: file });
  t.throws(() => rejectDismissed(join(root, 'new')), removed('new/rejected'));
  t.throws(() => rejectDismissed(join(root, 'old')), removed('old/removed'));
  t.doesNotThrow(() => rejectDismissed(join(root, 'copy')), 'another verdict has its own error');
  t.end();
});
