/**
 * `npm run sim`: one random seed, or `--seed=S`, or as many as fit into `--minutes=N` on all cores.
 * A failing seed ends the run with status 1 and is printed with the command that replays it.
 * `--trace` prints its events (`--trace=200` the last ones), `--until=N` ends it after N events,
 * `--shrink` reduces it to a short list of faults. `--schedule=` replays such a list, or a folder.
 * `--power-cuts` cuts the power of all members before each event of an engine.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { installNativeCrc32 } from '../../base/node';
import { showFailure } from './failure-report';
import { cutPowerEverywhere } from './faults/power-cuts';
import { runSeed, type SeedReport } from './run-seed';
import { replayAll } from './shrink/replay';
import { shrinkSeed } from './shrink/shrink';
import { SimTotals } from './totals';

interface Options {
  readonly seed: string | undefined;
  readonly minutes: number | undefined;
  readonly seeds: number;
  readonly jobs: number;
  readonly isChild: boolean;
  readonly isStrict: boolean;
  /** Whether a job ends with its first failing seed. */
  readonly isBailing: boolean;
  readonly untilEvent: number | undefined;
  /** How many of the last lines of the trace are printed. */
  readonly traceLines: number;
  readonly isShrinking: boolean;
  /** The power of all is cut before each so-manieth event of an engine. */
  readonly powerCutEvery: number | undefined;
  /** A kept schedule, or a folder of them. */
  readonly schedule: string | undefined;
}

/** One seed in a hundred runs twice and must leave the same digest; the first fifty do it more. */
function isRunTwice(i: number): boolean {
  return i % 100 === 0 || (i < 50 && i % 10 === 0);
}

function readOptions(values: readonly string[]): Options {
  const given = new Map(
    values.map((each): [string, string | undefined] => {
      const [name = '', value] = each.replace(/^--/, '').split('=');
      return [name, value];
    }),
  );
  const number = (name: string): number | undefined =>
    given.get(name) === undefined ? undefined : Number(given.get(name));
  return {
    seed: given.get('seed'),
    minutes: number('minutes'),
    seeds: number('seeds') ?? Infinity,
    jobs: number('jobs') ?? availableParallelism(),
    isChild: given.has('child'),
    isStrict: given.has('strict'),
    isBailing: given.has('bail'),
    untilEvent: number('until'),
    traceLines: given.has('trace') ? (number('trace') ?? Infinity) : 0,
    isShrinking: given.has('shrink'),
    powerCutEvery: given.has('power-cuts') ? (number('power-cuts') ?? 1) : undefined,
    schedule: given.get('schedule'),
  };
}

async function runOnce(seed: string, isTwice: boolean): Promise<SeedReport> {
  const report = await runSeed(seed);
  if (!isTwice) return report;
  const again = await runSeed(seed);
  if (again.digest === report.digest) return report;
  const violation = `a seed is deterministic (0): ${report.digest}, then ${again.digest}`;
  return { ...report, violations: [...report.violations, violation] };
}

/** Seeds with numbers `first`, `first + step`, … until time is up; a report a line. */
async function runMany(options: Options, base: string, first: number): Promise<void> {
  const endMs = Date.now() + (options.minutes ?? Infinity) * 60_000;
  for (let i = first; i < options.seeds && Date.now() < endMs; i += options.jobs) {
    const startMs = process.cpuUsage();
    const report = await runOnce(`${base}${i}`, isRunTwice(i));
    const { user, system } = process.cpuUsage(startMs);
    process.stdout.write(`${JSON.stringify({ ...report, cpuMs: (user + system) / 1_000 })}\n`);
    if (options.isBailing && report.violations.length > 0) return;
  }
}

/** One child for each job; their lines are added up. */
async function supervise(options: Options, base: string): Promise<SimTotals> {
  const totals = new SimTotals();
  const flags = process.argv.slice(2).filter((each) => !each.startsWith('--seed='));
  const children = Array.from({ length: options.jobs }, (_, job) => {
    const jobs = `--jobs=${options.jobs}`;
    const values = [...process.execArgv, __filename, ...flags, jobs, `--child=${job}`];
    const child = spawn(process.execPath, [...values, `--seed=${base}`], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      totals.add(JSON.parse(line) as SeedReport & { readonly cpuMs: number });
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

/** Runs one seed once, with its events as text. */
async function lookInto(seed: string, { untilEvent, traceLines }: Options): Promise<void> {
  const lines: string[] = [];
  const report = await runSeed(seed, {
    ...(untilEvent !== undefined && { untilEvent }),
    onTrace: (line) => {
      lines.push(line);
    },
  });
  const [head = '', ...rest] = lines;
  const shown = Number.isFinite(traceLines) ? rest.slice(-traceLines || rest.length) : rest;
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
  installNativeCrc32();
  const options = readOptions(process.argv.slice(2));
  const base = options.seed ?? `${randomInt(1e9)}.`;
  if (options.isChild) {
    const job = Number(process.argv.find((each) => each.startsWith('--child='))?.slice(8));
    await runMany(options, base, job);
    return;
  }
  const isMany = options.minutes !== undefined || options.seeds !== Infinity;
  if (isMany) {
    process.stdout.write(`seeds ${base}0, ${base}1, …\n`);
    const totals = await supervise(options, base);
    process.stdout.write(totals.show());
    process.exitCode =
      totals.failures.length > 0 || (options.isStrict && totals.missed > 0) ? 1 : 0;
    return;
  }
  if (options.schedule !== undefined) {
    const failed = await replayAll(options.schedule, options.isShrinking, (line) => {
      process.stdout.write(`${line}\n`);
    });
    process.exitCode = failed === 0 ? 0 : 1;
    return;
  }
  if (options.powerCutEvery !== undefined) {
    process.exitCode = await cutPower(options.powerCutEvery);
    return;
  }
  if (options.isShrinking) {
    process.exitCode = (await shrinkSeed(base, (line) => process.stdout.write(`${line}\n`)))
      ? 0
      : 1;
    return;
  }
  if (options.traceLines > 0 || options.untilEvent !== undefined) {
    await lookInto(base, options);
    return;
  }
  const startUsage = process.cpuUsage();
  const report = await runOnce(base, true);
  const { user, system } = process.cpuUsage(startUsage);
  // It ran twice.
  const totals = new SimTotals();
  totals.add({ ...report, cpuMs: (user + system) / 2_000 });
  process.stdout.write(`${JSON.stringify(report.swarm)}\n${totals.show()}`);
  process.exitCode = totals.failures.length > 0 ? 1 : 0;
}

main().catch((error: unknown) => {
  process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
  process.exitCode = 1;
});
