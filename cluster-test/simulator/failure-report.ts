/** Reports a failing seed as text and as a JSON file. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { RunReport } from './run-report';

/** Where failures are kept; ignored by git. */
export const FAILURES = join(process.cwd(), 'cluster-test', 'failures');

/** The short Git commit of `folder`, noting uncommitted changes; "unknown" if Git fails. */
export function commitOf(folder: string): string {
  try {
    const git = (...flags: readonly string[]): string =>
      execFileSync('git', flags, { cwd: folder, encoding: 'utf8', stdio: 'pipe' }).trim();
    const isClean = git('status', '--porcelain', '--untracked-files=no') === '';
    return `${git('rev-parse', '--short', 'HEAD')}${isClean ? '' : ' with changes'}`;
  } catch {
    return 'unknown';
  }
}

/** Saves a failure report and returns its relative path. */
export function saveFailure(report: RunReport): string {
  const { seed, swarm, failure, digest, marks } = report;
  mkdirSync(FAILURES, { recursive: true });
  const path = join(FAILURES, `${seed.replaceAll(/[^\w.-]/g, '_')}.json`);
  const whole = {
    seed,
    commit: commitOf(process.cwd()),
    node: process.version,
    replay: `npm run sim -- --seed=${seed}`,
    options: swarm,
    digest,
    marks,
    ...failure,
  };
  writeFileSync(path, `${JSON.stringify(whole, undefined, 1)}\n`);
  return relative(process.cwd(), path);
}

/** Saves a failure, and formats its first violations and the commands to investigate it. */
export function showFailure(report: RunReport): string {
  const { seed, swarm, violations, failure } = report;
  const event = failure?.violations[0]?.event ?? 0;
  return [
    `FAILED seed ${seed} at event ${event} (commit ${commitOf(process.cwd())}, Node ${process.version})`,
    ...violations.slice(0, 5).map((each) => `  ${each.slice(0, 2_000)}`),
    `  options: ${JSON.stringify(swarm)}`,
    `  replay:  npm run sim -- --seed=${seed} --trace=200`,
    ...(failure?.faults ? [`  shrink:  npm run sim -- --seed=${seed} --shrink`] : []),
    `  saved:   ${saveFailure(report)}`,
    '',
  ].join('\n');
}
