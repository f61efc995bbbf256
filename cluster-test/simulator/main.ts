/**
 * `npm run sim`: one random seed, or `--seed=S`, or as many as fit into `--minutes=N` on all cores.
 * A failing seed ends the run with status 1 and is printed with the command that replays it.
 * `--help` lists the flags.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { createInterface } from 'node:readline';
import { isAdminSeed } from './admin/plan';
import { runAdminSeed } from './admin/run-admin-seed';
import { showFailure } from './failure-report';
import { cutPowerEverywhere } from './faults/power-cuts';
import { readSimOptions, type SimOptions } from './options';
import type { RunReport } from './run-report';
import { runSeed, type RunOptions } from './run-seed';
import { replayAll } from './shrink/replay';
import { shrinkSeed } from './shrink/shrink';
import { SimTotals } from './totals';

/** Every 100th seed (every 10th of the first 50) runs twice and must give the same digest. */
function isRunTwice(i: number): boolean {
  return i % 100 === 0 || (i < 50 && i % 10 === 0);
}

function runAnySeed(seed: string, options?: RunOptions): Promise<RunReport> {
  return isAdminSeed(seed) ? runAdminSeed(seed, options) : runSeed(seed, options);
}

async function runOnce(seed: string, isTwice: boolean): Promise<RunReport> {
  const report = await runAnySeed(seed);
  if (!isTwice) return report;
  const again = await runAnySeed(seed);
  if (again.digest === report.digest) return report;
  const violation = `a seed is deterministic (0): ${report.digest}, then ${again.digest}`;
  return { ...report, violations: [...report.violations, violation] };
}

/** Runs seeds `first`, `first + jobs`, … up to the time or seed limit; prints a report per line. */
async function runMany(options: SimOptions, base: string, first: number): Promise<void> {
  const endMs = Date.now() + (options.minutes ?? Infinity) * 60_000;
  for (let i = first; i < (options.seeds ?? Infinity) && Date.now() < endMs; i += options.jobs) {
    const startMs = process.cpuUsage();
    const report = await runOnce(`${base}${i}`, isRunTwice(i));
    const { user, system } = process.cpuUsage(startMs);
    process.stdout.write(`${JSON.stringify({ ...report, cpuMs: (user + system) / 1_000 })}\n`);
    if (options.bail === true && report.violations.length > 0) return;
  }
}

/** Spawns one child process per job and sums their reports. */
async function supervise(options: SimOptions, base: string): Promise<SimTotals> {
  const totals = new SimTotals();
  const flags = process.argv.slice(2);
  const children = Array.from({ length: options.jobs }, (_, job) => {
    const jobs = `--jobs=${options.jobs}`;
    const values = [...process.execArgv, __filename, ...flags, jobs, `--child=${job}`];
    const child = spawn(process.execPath, [...values, `--seed=${base}`], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      totals.add(JSON.parse(line) as RunReport & { readonly cpuMs: number });
    });
    return new Promise<void>((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => {
        if (code !== 0) totals.failures.push(`job ${job} ended with status ${code}`);
        resolve();
      });
    });
  });
  await Promise.all(children);
  return totals;
}

/** Runs one seed and prints its trace. */
async function lookInto(seed: string, { until: untilEvent, trace = 0 }: SimOptions): Promise<void> {
  const lines: string[] = [];
  const report = await runAnySeed(seed, {
    ...(untilEvent !== undefined && { untilEvent }),
    onTrace: (line) => {
      lines.push(line);
    },
  });
  const [head = '', ...rest] = lines;
  const shown = trace === true ? rest : rest.slice(-trace || rest.length);
  for (const line of [head, ...shown]) process.stdout.write(`${line}\n`);
  if (report.violations.length > 0) process.stdout.write(showFailure(report));
  process.exitCode = report.violations.length > 0 ? 1 : 0;
}

async function cutPower(every: number): Promise<number> {
  const { cuts, answered, failures } = await cutPowerEverywhere(every, (line) => {
    process.stdout.write(`${line}\n`);
  });
  for (const failure of failures) process.stdout.write(`FAILED ${failure}\n`);
  process.stdout.write(`${cuts} power cuts, ${answered} calls, ${failures.length} failures\n`);
  return failures.length === 0 ? 0 : 1;
}

async function main(): Promise<void> {
  const options = readSimOptions();
  const base = options.seed ?? `${randomInt(1e9)}.`;
  if (options.child !== undefined) {
    await runMany(options, base, options.child);
    return;
  }
  const isMany = options.minutes !== undefined || options.seeds !== undefined;
  if (isMany) {
    process.stdout.write(`seeds ${base}0, ${base}1, …\n`);
    const totals = await supervise(options, base);
    process.stdout.write(totals.show());
    process.exitCode =
      totals.failures.length > 0 || (options.strict === true && totals.missed > 0) ? 1 : 0;
    return;
  }
  if (options.schedule !== undefined) {
    const failed = await replayAll(options.schedule, options.shrink === true, (line) => {
      process.stdout.write(`${line}\n`);
    });
    process.exitCode = failed === 0 ? 0 : 1;
    return;
  }
  if (options.powerCuts !== undefined) {
    process.exitCode = await cutPower(options.powerCuts === true ? 1 : options.powerCuts);
    return;
  }
  if (options.shrink === true) {
    if (isAdminSeed(base)) throw new Error(`${base} has no list of faults to shrink. Use --trace.`);
    process.exitCode = (await shrinkSeed(base, (line) => process.stdout.write(`${line}\n`)))
      ? 0
      : 1;
    return;
  }
  if (options.trace !== undefined || options.until !== undefined) {
    await lookInto(base, options);
    return;
  }
  const startUsage = process.cpuUsage();
  const report = await runOnce(base, true);
  const { user, system } = process.cpuUsage(startUsage);
  // The seed ran twice, so its CPU time is halved.
  const totals = new SimTotals();
  totals.add({ ...report, cpuMs: (user + system) / 2_000 });
  process.stdout.write(`${JSON.stringify(report.swarm)}\n${totals.show()}`);
  process.exitCode = totals.failures.length > 0 ? 1 : 0;
}

main().catch((error: unknown) => {
  process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
  process.exitCode = 1;
});
