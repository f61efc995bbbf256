/** The released version that the current code must stay compatible with. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { cachedFolder, npm } from '../fixtures/cache';

const RELEASED_COMMIT = '9639e47';

/** A built checkout of the release. It comes from git, so the clone must not be shallow. */
export function releaseFolder(): string {
  return cachedFolder(`release-${RELEASED_COMMIT}`, (folder) => {
    const archive = join(folder, 'source.tar');
    execFileSync('git', ['archive', '--output', archive, RELEASED_COMMIT], { cwd: packageRoot() });
    execFileSync('tar', ['-xf', archive], { cwd: folder });
    npm(folder, 'ci');
  });
}

/** The release's `keelson` command. */
export function releasedCommand(): string {
  return join(releaseFolder(), 'dist', 'bin', 'keelson.js');
}
