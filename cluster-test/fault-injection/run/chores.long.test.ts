/**
 * Runs the administrator's chores on one replica and on three, with tiny thresholds: each chore
 * once, or in `test:long` for five minutes with a new seed.
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { faultsOf } from '../faults/catalogue';
import { runClusterTest } from './cluster-test';

/** At the quick size this only bounds the run, so that a slow machine leaves out no chore. */
const MINUTES = 5;
const DEADLINE_MS = (MINUTES + 8) * 60_000;
/** This seed draws small states and a lazy start, and damages a leader that sends its files. */
const QUICK_SEED = 'tiny.2293';
const RUNS = [
  {
    replicas: 1,
    scenario: 'tight-defrag,delete-after-start,hung-backup,rot-single-stopped,rot-single-running',
    checked: [/\d+ hung calls of backups/, /\d+ single members that /],
  },
  {
    replicas: 3,
    scenario: 'tight-defrag,delete-after-start,join-beside-rot',
    checked: [/[1-9]\d* transfers beside damage/],
  },
] as const;

t.setTimeout(RUNS.length * DEADLINE_MS);

const options = { skip: process.platform !== 'linux' && 'it needs Linux', timeout: DEADLINE_MS };

for (const { replicas, scenario, checked } of RUNS) {
  t.test(`no chore stops a cluster of ${replicas}`, options, async (t) => {
    const faults = faultsOf(scenario) ?? [];
    const once = faults.map((fault, index) => ({ number: index + 1, fault, atMs: 0, forMs: 1 }));
    let output = '';
    const write = (text: string): boolean => (output += text) !== '';
    const isKept = await runClusterTest({
      seed: isLongRun ? `tiny.${randomInt(2 ** 40).toString(36)}` : QUICK_SEED,
      replicas,
      apiServers: 1,
      profile: 'up',
      minutes: MINUTES,
      load: isLongRun ? 100 : 5,
      workload: 'mixed',
      faults,
      ...(!isLongRun && { schedule: once }),
      directory: join(packageRoot(), 'cluster-test', 'failures'),
      out: { isTTY: false, columns: 0, write },
      signal: new AbortController().signal,
    });
    t.ok(isKept, output);
    t.match(output, 'tiny thresholds');
    for (const name of scenario.split(',')) t.match(output, `  ${name} healed`);
    for (const count of [/[1-9]\d* probes during chores/, ...checked]) t.match(output, count);
    for (const mark of ['start before verification', 'keys deleted by one record'])
      t.match(output, mark);
  });
}
