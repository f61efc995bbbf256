/** Which mutations a command line selects. */
import { createHash } from 'node:crypto';
import { relative } from 'node:path';
import { describe, type Mutation } from './mutations';

/** A file or folder, or some lines of a file. */
export interface Target {
  readonly path: string;
  readonly firstLine: number;
  readonly lastLine: number;
}

/** Reads `PATH`, `FILE:LINE` or `FILE:FIRST-LAST`. */
export function parseTarget(text: string): Target {
  const [, path = text, first, last = first] = /^(.*):(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  return {
    path: relative('.', path),
    firstLine: Number(first ?? 1),
    lastLine: Number(last ?? Infinity),
  };
}

/** The new and changed lines in the output of `git diff --unified=0 --no-prefix`. */
export function targetsOfDiff(diff: string): Target[] {
  return diff.split(/^diff --git /m).flatMap((part) => {
    const path = /^\+\+\+ (.*)$/m.exec(part)?.[1] ?? '';
    return [...part.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)].map(([, first, count]) => ({
      path,
      firstLine: Number(first),
      lastLine: Number(first) + Number(count ?? 1) - 1,
    }));
  });
}

/** Whether `file` is `path`, or is below it. */
export function isAt(file: string, path: string): boolean {
  return path === '' || file === path || file.startsWith(`${path}/`);
}

/** Whether a file is hand-written code that is neither a test nor a test's support. */
export function isMutable(file: string): boolean {
  return (
    file.endsWith('.ts') &&
    !/\.(test|d)\.ts$|test-support|conformance|\/(generated|fixtures)\//.test(file)
  );
}

/** Whether a mutation begins within a target. */
export function isWithin({ file, line }: Mutation, target: Target): boolean {
  return isAt(file, target.path) && line >= target.firstLine && line <= target.lastLine;
}

/** `size` of the mutations, in an order that the seed determines. */
export function sampleOf(mutations: readonly Mutation[], size: number, seed: string): Mutation[] {
  return mutations
    .map((mutation) => ({ mutation, key: digest(`${seed} ${describe(mutation)}`) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .slice(0, size)
    .map(({ mutation }) => mutation);
}

/** A short hash. */
export function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
