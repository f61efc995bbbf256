/**
 * Writes the package's SBOM before `npm pack`. `npm sbom` describes every package of the lock file.
 * Its `--omit dev` would also drop the bundled packages, so this program selects them itself.
 */
import { execSync } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { packageRoot } from '../../base/node/package-info';
import { withNativeLibraries } from './native';
import { selectShipped, type Bom } from './select';

const SBOM_FILE = 'sbom.cdx.json';

interface Lock {
  readonly name: string;
  readonly packages: Record<string, { name?: string; version: string; dev?: boolean }>;
}

/** The packages that npm may install with keelson, on any platform. */
function installedPackages({ packages }: Lock): string[] {
  return Object.entries(packages)
    .filter(([path, { dev }]) => path !== '' && dev !== true)
    .map(
      ([path, { name, version }]) => `${name ?? path.replace(/^.*node_modules\//, '')}@${version}`,
    );
}

/** The packages that the build has named in a notice. The pattern captures name and version. */
function packagesIn(notice: string, pattern: RegExp): string[] {
  const found = [...readFileSync(notice, 'utf8').matchAll(pattern)];
  if (found.length === 0) throw new Error(`${notice} names no package.`);
  return found.map((match) => match.slice(1).join('@'));
}

process.chdir(packageRoot());
const lock = JSON.parse(readFileSync('package-lock.json', 'utf8')) as Lock;
// The lock file names no registry, and unlike node_modules it is the same on every machine.
const whole = execSync(
  'npm sbom --sbom-format=cyclonedx --package-lock-only --include=dev --include=optional',
  { encoding: 'utf8', maxBuffer: Infinity },
);
const shipped = selectShipped(JSON.parse(whole) as Bom, {
  name: lock.name,
  installed: installedPackages(lock),
  bundled: ['dist/bin/licenses.txt', 'dist/ui/licenses.txt'].flatMap((notice) =>
    packagesIn(notice, /^-{72}\n(\S+) (\S+) \(/gm),
  ),
  data: packagesIn('dist/api/NOTICE', /descriptions in (\S+) (\S+)\.$/gm),
});
const bom = withNativeLibraries(shipped, (path) => readFileSync(path, 'utf8'));
// Tests pack in parallel, and none may read half a file.
const temporary = `dist/.sbom-${process.pid}`;
writeFileSync(temporary, `${JSON.stringify(bom, null, 2)}\n`);
renameSync(temporary, SBOM_FILE);
