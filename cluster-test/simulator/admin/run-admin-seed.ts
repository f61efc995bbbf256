/**
 * Runs a seed such as `admin.17`: an administrator's mistakes amid crashes and partitions (S68,
 * S69). Other seeds observe one Raft history, whereas these have several clusters and foundings.
 */
import { withoutAmbient } from '../ambient-guard';
import type { RunReport } from '../run-report';
import type { RunOptions } from '../run-seed';
import { Administrator } from './administrator';
import { auditVolumes, readForever, writeForever } from './data-checks';
import { drawPlan } from './plan';
import { Site } from './site';

/** Runs a seed with ambient sources disabled. The first violation ends it. */
export async function runAdminSeed(
  seed: string,
  { untilEvent = Infinity, onTrace }: Omit<RunOptions, 'schedule'> = {},
): Promise<RunReport> {
  const site = new Site(seed, drawPlan(seed));
  const { simulator, complaints, trace } = site;
  trace.onLine = onTrace;
  onTrace?.(trace.head());
  let recoveryMs: number | undefined;
  const onRejection = (error: unknown): void => site.stray(error);
  process.on('unhandledRejection', onRejection);
  try {
    await withoutAmbient(
      (what) => complaints.add('no real clock or unseeded randomness', { what }),
      async () => {
        site.spawn(administer(site).then((ms) => (recoveryMs = ms)));
        while (recoveryMs === undefined && complaints.isEmpty && site.eventNumber < untilEvent) {
          await simulator.step();
          site.eventNumber += 1;
        }
      },
    );
  } finally {
    process.off('unhandledRejection', onRejection);
  }
  const answered = site.volumes.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  return {
    seed,
    swarm: site.plan,
    digest: `${site.digest >>> 0}.${simulator.eventCount}`,
    marks: {},
    events: site.eventNumber,
    virtualMs: simulator.nowMs,
    faults: Object.fromEntries([...site.counts].sort()),
    answered,
    recoveryMs: recoveryMs ?? 0,
    violations: complaints.found,
    ...(!complaints.isEmpty && {
      failure: { violations: complaints.violations, trace: trace.lines() },
    }),
  };
}

/** Resolves with the time that the last repair took. */
async function administer(site: Site): Promise<number> {
  for (const task of [writeForever, readForever, disturbForever]) site.spawn(task(site));
  const recoveryMs = await new Administrator(site).run();
  for (const machine of site.machines) machine.stop();
  await auditVolumes(site);
  return recoveryMs;
}

async function disturbForever(site: Site): Promise<never> {
  const { random, network, machines, plan } = site;
  for (;;) {
    await site.sleep(random.below(plan.pace === 'busy' ? 2_000 : 8_000));
    const running = machines.filter((each) => each.running !== undefined);
    if (!site.hasFaults || running.length === 0) continue;
    const victim = random.pick(running);
    const dice = random.below(5);
    if (dice < 2) {
      network.heal();
    } else if (dice === 2) {
      site.count('crash', victim.name);
      victim.crash();
    } else {
      const others = running.filter((each) => each !== victim && site.chance(0.7));
      const names = others.map(({ name }) => name);
      site.count('partition', `${victim.name} from ${names.join()}`);
      network.partition([victim.name], names);
    }
  }
}
