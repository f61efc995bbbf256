/** Runs the steps that are due, and records in `.cache/checklist/` at which commit each passed. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { packageVersion } from '../../base/node/package-info';
import { UsageError } from '../test/select';
import type { Step } from './steps';

/** Each version starts with no step passed. */
const FOLDER = `.cache/checklist/${packageVersion()}`;

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity });
}

/** The checked-out commit. A result would say nothing about it if files differed from it. */
function cleanCommit(): string {
  if (git('status', '--porcelain') === '') return git('rev-parse', 'HEAD').trim();
  throw new UsageError('Commit your changes first: a step passes for a commit');
}

/** The commit at which a step last passed, unless git no longer has it. */
function passedAt({ name }: Step): string | undefined {
  const record = `${FOLDER}/${name}.passed`;
  const commit = existsSync(record) ? readFileSync(record, 'utf8') : '';
  return spawnSync('git', ['cat-file', '-e', commit]).status === 0 ? commit : undefined;
}

/** Whether a step has not passed yet, or a later change affects it. */
export function isDue(step: Step): boolean {
  const commit = passedAt(step);
  if (commit === undefined) return true;
  const changed = git('diff', '-z', '--name-only', '--no-renames', commit).split('\0');
  return step.isAffectedBy(changed.filter((path) => path !== ''));
}

/**
 * Runs a step, with its output on the terminal and in a log, and returns whether it passed. With
 * `isWhole`, the step does not build on an earlier result.
 */
export function runStep(step: Step, { isWhole = false } = {}): boolean {
  const commit = cleanCommit();
  const command = step.command(isWhole ? undefined : passedAt(step));
  mkdirSync(FOLDER, { recursive: true });
  const script = `set -o pipefail; { ${command}; } 2>&1 | tee ${FOLDER}/${step.name}.log`;
  const { status } = spawnSync('bash', ['-c', script], { stdio: 'inherit' });
  const record = `${FOLDER}/${step.name}.passed`;
  if (status !== 0) rmSync(record, { force: true });
  else if (cleanCommit() === commit) writeFileSync(record, commit);
  return status === 0;
}
