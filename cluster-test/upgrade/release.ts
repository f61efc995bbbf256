/** The released versions that the current code must stay compatible with. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { cachedFolder, npm } from '../fixtures/cache';

/** The commit of each release. */
export const RELEASES = { '0.1.0': '9639e47', '0.2.0': 'fa82535f' } as const;

/** A released version. */
export type Release = keyof typeof RELEASES;

/** The released versions, oldest first. */
export const ALL_RELEASES = Object.keys(RELEASES) as readonly Release[];

/** A built checkout of a release. It comes from git, so the clone must not be shallow. */
export function releaseFolder(release: Release): string {
  const commit = RELEASES[release];
  return cachedFolder(`release-${commit}`, (folder) => {
    const archive = join(folder, 'source.tar');
    execFileSync('git', ['archive', '--output', archive, commit], { cwd: packageRoot() });
    execFileSync('tar', ['-xf', archive], { cwd: folder });
    npm(folder, 'ci');
  });
}

/** A release's `keelson` command. */
export function releasedCommand(release: Release): string {
  return join(releaseFolder(release), 'dist', 'bin', 'keelson.js');
}
