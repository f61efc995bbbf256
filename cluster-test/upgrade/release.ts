/** The released versions that the current code must stay compatible with. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { cachedFolder, npm } from '../fixtures/cache';

/** The commit of each release. */
export const RELEASES = { '0.1.0': '9639e47', '0.2.0': 'fa82535f' } as const;

/** A released version. */
export type Release = keyof typeof RELEASES;

/** The released versions, oldest first. */
export const ALL_RELEASES = Object.keys(RELEASES) as readonly Release[];

/** Why a test of this release must be skipped, as in a shallow clone, or false. */
export function whyUnavailable(release: Release): string | false {
  const commit = RELEASES[release];
  const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: packageRoot() });
  return status === 0 ? false : `commit ${commit} is not in the git history`;
}

/** A built checkout of a release. It comes from git, so the clone must not be shallow. */
export function releaseFolder(release: Release): string {
  const commit = RELEASES[release];
  return cachedFolder(`release-${commit}`, (folder) => {
    const archive = join(folder, 'source.tar');
    execFileSync('git', ['archive', '--output', archive, commit], { cwd: packageRoot() });
    execFileSync('tar', ['-xf', archive], { cwd: folder });
    // 0.1.0 cannot skip its declarations, which take most of a build.
    if (release === '0.1.0') {
      npm(folder, 'ci');
    } else {
      npm(folder, 'ci', '--ignore-scripts', '--prefer-offline');
      execFileSync('npm', ['run', 'build', '--', '--no-declarations'], { cwd: folder });
    }
  });
}

/** A release's `keelson` command. */
export function releasedCommand(release: Release): string {
  return join(releaseFolder(release), 'dist', 'bin', 'keelson.js');
}
