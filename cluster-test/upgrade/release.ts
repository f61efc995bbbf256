/** The released versions that the current code must stay compatible with. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { cachedFolder, npm } from '../fixtures/cache';

type Versions = Readonly<Record<string, string>>;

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
  const sharesPackages = usesCurrentPackages(commit);
  return cachedFolder(`release-${commit}${sharesPackages ? '-linked' : ''}`, (folder) => {
    const archive = join(folder, 'source.tar');
    git('archive', '--output', archive, commit, '--', '.', ':!*.test.ts');
    execFileSync('tar', ['-xf', archive], { cwd: folder });
    if (sharesPackages) {
      symlinkSync(join(packageRoot(), 'node_modules'), join(folder, 'node_modules'));
    } else {
      npm(folder, 'ci', '--ignore-scripts', '--prefer-offline');
    }
    // 0.1.0 cannot skip its declarations, which take most of a build.
    const flags = release === '0.1.0' ? [] : ['--no-declarations'];
    execFileSync('npm', ['run', 'build', '--', ...flags], { cwd: folder });
  });
}

/** A release's `keelson` command. */
export function releasedCommand(release: Release): string {
  return join(releaseFolder(release), 'dist', 'bin', 'keelson.js');
}

/** Whether each package that `commit` asks for is installed here, in the same exact version. */
function usesCurrentPackages(commit: string): boolean {
  const current = packagesOf(readFileSync(join(packageRoot(), 'package.json'), 'utf8'));
  const wanted = packagesOf(git('show', `${commit}:package.json`));
  return Object.entries(wanted).every(([name, version]) => current[name] === version);
}

function packagesOf(manifest: string): Versions {
  const parsed = JSON.parse(manifest) as Record<'dependencies' | 'devDependencies', Versions>;
  return { ...parsed.dependencies, ...parsed.devDependencies };
}

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: packageRoot(), encoding: 'utf8' });
}
