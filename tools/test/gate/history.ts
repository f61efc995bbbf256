/** What the gate reads from git. Each result is undefined without the history. */
import { readEffects } from '../affected';
import { changedFiles, git } from '../changes';
import type { Commit } from './plan';

/** A change is recent for this many commits, since one run may cover a whole branch. */
export const RECENT_COMMITS = 100;

/** False in a shallow clone, in an archive, and in a repository that was made from one. */
function reaches(commit: string): boolean {
  const isWhole = git('rev-parse', '--is-shallow-repository')?.trim() === 'false';
  return isWhole && git('merge-base', '--is-ancestor', commit, 'HEAD') !== undefined;
}

/** The checked-out commit, if it descends from `ancestor`. Uncommitted changes are recent too. */
export function readCommit(ancestor: string, recentCommits = RECENT_COMMITS): Commit | undefined {
  if (!reaches(ancestor)) return undefined;
  const commits = git('rev-list', '--first-parent', 'HEAD')?.trim().split('\n') ?? [];
  const before = commits[recentCommits] ?? commits.at(-1);
  return { number: commits.length, affected: readEffects()(changedFiles(before)) };
}

/** The files that differ from a release's commit, deleted ones included. */
export function changedSince(release: string): readonly string[] | undefined {
  return reaches(release) ? changedFiles(release) : undefined;
}
