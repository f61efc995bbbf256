/** The releases. The current code opens the data of all, and runs beside the last. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { cachedFolder, npm } from '../launch/fixtures/cache';

type Versions = Readonly<Record<string, string>>;

/** The commit of each release, oldest first. Tests build only the last one. */
export const RELEASES = {
  '0.1.0': '9639e47',
  '0.2.0': 'fa82535f',
  '0.3.0': 'ee17a937',
  '0.4.0': 'e05e2ae3',
  '0.5.0': '619490b2',
  '0.6.0': '42e6d45e',
  '0.7.0': '9e375243',
  '0.8.0': 'a6beb489',
  '0.9.0': 'abb2442e',
  '0.10.0': '4dc5b69d',
} as const;

/** A released version. */
export type Release = keyof typeof RELEASES;

/** The released versions, oldest first. */
export const ALL_RELEASES = Object.keys(RELEASES) as readonly Release[];

/** The newest release. */
export const LAST_RELEASE = ALL_RELEASES.at(-1) as Release;

/** The start of the reason that `whyUnavailable` gives. */
export const NOT_IN_HISTORY = 'the git history lacks commit';

/** Why a test of this release must be skipped, as in a shallow clone, or false. */
export function whyUnavailable(release: Release): string | false {
  const commit = RELEASES[release];
  const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: packageRoot() });
  return status === 0 ? false : `${NOT_IN_HISTORY} ${commit}`;
}

/** A built checkout of a release. It comes from git, so the clone must not be shallow. */
export function releaseFolder(release: Release): string {
  return commitFolder(RELEASES[release]);
}

/** A built checkout of a commit, which is given by its hash because the build is cached. */
export function commitFolder(commit: string): string {
  const sharesPackages = usesCurrentPackages(commit);
  return cachedFolder(`release-${commit}${sharesPackages ? '-linked' : ''}`, (folder) => {
    unpack(commit, folder, '.', ':!*.test.ts');
    if (sharesPackages) {
      symlinkSync(join(packageRoot(), 'node_modules'), join(folder, 'node_modules'));
    } else {
      npm(folder, 'ci', '--ignore-scripts', '--prefer-offline');
    }
    execFileSync('npm', ['run', 'build', '--', '--no-declarations'], { cwd: folder });
  });
}

/** A folder with the README, `docs/` and `examples/` of a release, which need no build. */
export function releaseManual(release: Release): string {
  const commit = RELEASES[release];
  return cachedFolder(`manual-${commit}`, (folder) => {
    unpack(commit, folder, 'README.md', 'docs', 'examples');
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

function unpack(commit: string, folder: string, ...paths: readonly string[]): void {
  const archive = join(folder, 'source.tar');
  git('archive', '--output', archive, commit, '--', ...paths);
  execFileSync('tar', ['-xf', archive], { cwd: folder });
}

function packagesOf(manifest: string): Versions {
  const parsed = JSON.parse(manifest) as Record<'dependencies' | 'devDependencies', Versions>;
  return { ...parsed.dependencies, ...parsed.devDependencies };
}

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: packageRoot(), encoding: 'utf8' });
}
