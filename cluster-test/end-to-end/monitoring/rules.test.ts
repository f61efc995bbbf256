/** promtool accepts the shipped files, and evaluates the rules with their real durations. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse, stringify } from 'yaml';
import { LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { prepareCluster } from '../../../supervisor/start-cluster';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import {
  readShippedFiles,
  writeMonitoringFiles,
  writeScrapeCredentials,
} from '../../../setup/monitoring/folder';
import { missingPrograms } from '../../launch/programs';
import { SHIPPED } from './shipped';

/** Values in promtool's notation, one a minute from 1970 on, by the series of a member. */
type Member = Readonly<Record<string, string>>;

const skip = missingPrograms('promtool');
const DAY = 86_400;
const MEMBER_DOWN = 'KeelsonMemberDown';
const CERTIFICATE = 'keelson_certificate_expiration_timestamp_seconds';
const BACKUP = 'keelson_backup_last_success_timestamp_seconds';

/** The series of a healthy member, at the limit where there is one. */
const HEALTHY: Readonly<Record<string, number>> = {
  etcd_server_has_leader: 1,
  keelson_raft_members: 1,
  etcd_mvcc_db_total_size_in_bytes: 80,
  etcd_server_quota_backend_bytes: 100,
  keelson_store_index_bytes: 80,
  keelson_store_index_budget_bytes: 100,
  'keelson_store_alarms,kind="noSpace"': 0,
  'keelson_store_alarms,kind="corrupt"': 0,
  keelson_disk_free_bytes: 10,
  keelson_disk_size_bytes: 100,
  keelson_wal_disk_is_healthy: 1,
  keelson_audit_disk_free_bytes: 10,
  keelson_audit_disk_size_bytes: 100,
  keelson_store_rebuilt_timestamp_seconds: -DAY,
  keelson_backup_interval_seconds: 3_600,
  keelson_backup_is_failing: 0,
  [BACKUP]: 0,
  [CERTIFICATE]: 31 * DAY,
};

/** The values that are just past each limit, by their alert. */
const FAULTS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  KeelsonStoreFilling: { etcd_mvcc_db_total_size_in_bytes: 81 },
  KeelsonIndexFilling: { keelson_store_index_bytes: 81 },
  KeelsonStoreFull: { 'keelson_store_alarms,kind="noSpace"': 1 },
  KeelsonDiskFilling: { keelson_disk_free_bytes: 9 },
  KeelsonDiskFailing: { keelson_wal_disk_is_healthy: 0 },
  KeelsonAuditDiskFilling: { keelson_audit_disk_free_bytes: 9 },
  KeelsonCorrupt: { 'keelson_store_alarms,kind="corrupt"': 1 },
  KeelsonMemberRebuilt: { keelson_store_rebuilt_timestamp_seconds: 0 },
  KeelsonBackupOld: { [BACKUP]: -7_201 },
  KeelsonCertificateExpiring: { [CERTIFICATE]: 30 * DAY - 1 },
};

/** A member whose series follow `pattern`, in which `V` is the value. */
function member(pattern: string, up: string, fault = {}): Member {
  const values = Object.entries({ ...HEALTHY, ...fault });
  const series = values.map(
    ([name, value]) => [name, pattern.replaceAll('V', String(value))] as const,
  );
  return { ...Object.fromEntries(series), up };
}

const running = (fault = {}) => member('V+0x40', '1+0x40', fault);
const stopped = (fault = {}) => member('V stale', '1 0+0x40', fault);
const removed = (fault = {}) => member('V stale', '1 stale', fault);

/** A case of `promtool test rules`: these alerts, and no others, have fired in `window` by minute 30. */
function scenario(
  name: string,
  members: readonly Member[],
  alerts: readonly string[],
  window = '1s',
) {
  const series = members.flatMap((each, index) =>
    Object.entries(each).map(([key, values]) => ({
      series: `${key.replace(/,|$/, `{keelson_cluster="c",instance="${index}",`)}}`,
      values,
    })),
  );
  const expr = `group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${window}]))`;
  const samples = alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 }));
  const checks = [{ expr, eval_time: '30m', exp_samples: samples }];
  return { name, interval: '1m', input_series: series, promql_expr_test: checks };
}

function promtool(t: Test, ...args: string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  t.equal(status, 0, args.slice(0, 2).join(' '), { output: stdout + stderr });
}

t.test('Prometheus looks for a replaced folder more often than it scrapes', (t) => {
  t.match(parse(readFileSync(join(SHIPPED, 'prometheus.yaml'), 'utf8')), {
    global: { scrape_interval: /^15s$/ },
    scrape_configs: [{ file_sd_configs: [{ refresh_interval: /^10s$/ }] }],
  });
  t.end();
});

t.test('the configuration and its rules are valid', { skip }, async (t) => {
  const paths = dataPaths(t.testdir());
  await (await prepareCluster({ ...LOCAL_DEFAULTS, dataDir: paths.root })).close();
  writeMonitoringFiles(paths, readShippedFiles());
  writeScrapeCredentials(paths);
  promtool(t, 'check', 'config', '--lint-fatal', join(paths.monitoring, 'prometheus.yaml'));
});

t.test('an alert outlasts its series, and ends with its fault or its target', { skip }, (t) => {
  const restarted = member('V V stale V+0x40', '1 1 0 1+0x40');
  const tests = [
    scenario('values at their limits', [running()], [], '30m'),
    scenario('a restart', [restarted, restarted], [], '30m'),
    scenario('no targets at all', [], ['KeelsonTargetsMissing']),
    scenario('lost targets', [removed(FAULTS['KeelsonBackupOld'])], ['KeelsonTargetsMissing']),
    scenario(
      'backups that a restart has dropped',
      [{ ...running(), [BACKUP]: '-7000 stale', keelson_backup_interval_seconds: '3600 stale' }],
      ['KeelsonBackupsOff', 'KeelsonBackupOld'],
    ),
    scenario(
      'a certificate that is no longer used',
      [{ ...running(), [CERTIFICATE]: '0 stale' }],
      [],
    ),
    ...['KeelsonStoreFull', 'KeelsonCorrupt'].map((alert) =>
      scenario(`${alert}, disarmed`, [stopped(FAULTS[alert]), running()], [MEMBER_DOWN]),
    ),
    ...Object.entries(FAULTS).flatMap(([alert, fault]) => [
      scenario(alert, [running(fault)], [alert]),
      scenario(`${alert}, stopped`, [stopped(fault)], [alert, MEMBER_DOWN, 'KeelsonNoQuorum']),
      scenario(`${alert}, removed`, [removed(fault), running()], []),
    ]),
  ];
  const file = stringify({ rule_files: [join(SHIPPED, 'alerts.yaml')], tests });
  promtool(t, 'test', 'rules', join(t.testdir({ 'tests.yaml': file }), 'tests.yaml'));
  t.end();
});
