/** Grows one scene, and measures its jobs at each size. */
import { setTimeout as sleep } from 'node:timers/promises';
import { runLoad } from '../../harness/workload';
import type { Cost } from './costs';
import { GROWTH, type Job, type Scene, type Subject } from './scene';

/** What one run of a job costs. */
export interface Reading {
  readonly cpuSeconds: number;
  readonly peakBytes: number;
}

/** A trial's progress. Without a job, the scene has reached its next size. */
export type Report = { readonly job?: undefined } | (Reading & { readonly job: string });

/** A quick job is repeated until a sample has this much CPU time. */
const SAMPLE_SECONDS = 0.04;
/** How many samples a size gets at most, and after how much CPU time it gets no more. */
const SAMPLING = {
  least: { samples: 1, seconds: 0 },
  usual: { samples: 4, seconds: 0.5 },
  large: { samples: 12, seconds: 2 },
};
/** The large size needs no more samples once it is within this factor of what its job needs. */
const CLOSE_ENOUGH = 1.2;
const QUIET = { intervalMs: 15, cpuSeconds: 0.004, intervalsMax: 400 };
const ADDS_IN_FLIGHT = 32;

/** Reports each job at size 1, which shows its fixed cost, at the usual and at the large size. */
export async function runTrial<S extends Subject>(
  subject: S,
  { size: usual, setUp, add, jobs }: Scene<S>,
  report: (report: Report) => void,
): Promise<void> {
  await setUp?.(subject);
  let reached = 0;
  const growTo = async (size: number): Promise<void> => {
    const addNext = async (number: number): Promise<void> => {
      await add?.(subject, reached + number);
    };
    await runLoad(addNext, { requests: size - reached, inFlight: ADDS_IN_FLIGHT });
    reached = size;
    report({});
  };
  const enoughSeconds = new Map<string, number>();
  for (const [size, sampling] of [
    [1, SAMPLING.least],
    [usual, SAMPLING.usual],
    [GROWTH * usual, SAMPLING.large],
  ] as const) {
    await growTo(size);
    for (const [title, job] of Object.entries(jobs)) {
      const enough = enoughSeconds.get(title) ?? 0;
      const reading = await measure(subject, job, size, { ...sampling, enough });
      if (size === usual) enoughSeconds.set(title, CLOSE_ENOUGH * job.needs * reading.cpuSeconds);
      report({ job: title, ...reading });
    }
  }
}

/** The lowest of several samples, since cold code and background work only add. */
async function measure<S extends Subject>(
  subject: S,
  job: Job<S>,
  size: number,
  { samples, seconds, enough }: Readonly<Record<'samples' | 'seconds' | 'enough', number>>,
): Promise<Reading> {
  const { cost } = subject;
  await untilQuiet(cost);
  cost.resetPeak();
  const endSeconds = cost.cpuSeconds() + seconds;
  let lowest = Infinity;
  for (let i = 0; i < samples; i++) {
    lowest = Math.min(lowest, await sample(subject, job, size));
    if (lowest <= enough || cost.cpuSeconds() >= endSeconds) break;
  }
  return { cpuSeconds: lowest, peakBytes: cost.peakBytes() };
}

async function sample<S extends Subject>(subject: S, job: Job<S>, size: number): Promise<number> {
  const { cost } = subject;
  const run = 'run' in job ? () => job.run(subject, size) : await job.prepare(subject, size);
  if ('prepare' in job) await untilQuiet(cost);
  const startSeconds = cost.cpuSeconds();
  let runs = 0;
  do {
    // The cost is read ever more rarely, since that takes time too.
    for (const end = Math.ceil(1.5 * runs) || 1; runs < end; runs++) await run();
  } while ('run' in job && cost.cpuSeconds() - startSeconds < SAMPLE_SECONDS);
  return ((await untilQuiet(cost)) - startSeconds) / runs;
}

/** Waits for the work that follows a response, such as a controller's. Returns the CPU time. */
async function untilQuiet(cost: Cost): Promise<number> {
  let seconds = cost.cpuSeconds();
  for (let i = 0; i < QUIET.intervalsMax; i++) {
    await sleep(QUIET.intervalMs);
    const now = cost.cpuSeconds();
    if (now - seconds < QUIET.cpuSeconds) break;
    seconds = now;
  }
  return seconds;
}
