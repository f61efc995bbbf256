/** Which files a change can affect: those that load or read a changed one, through any others. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findImports } from '../build/imports';
import { listSources } from '../build/sources';

/** The settings of the project, and code that takes part in every build or run. */
const AFFECTS_ALL =
  /^(?!.*\.(md|test\.ts)$)([^/]+$|\.ci\/|bin\/programs|tools\/(build|generate-protobuf)\/)/;

const EXPORTS = ['api', 'raft', 'store'].map((name) => `runtime/${name}-entry.ts`);
const PACKAGE = [...EXPORTS, 'testing/index.ts', 'bin/keelson.ts'];
const MANUAL = ['README.md', 'docs/'];

/** The uses that no literal in the code shows, by the start of the users' paths. */
export const HIDDEN_USES: Readonly<Record<string, readonly string[]>> = {
  // Each runs its part of the bundle of `bin/programs.ts`.
  'bin/keelson.ts': ['cli/main.ts'],
  'runtime/library/store/restore/entry.ts': ['runtime/library/store/restore/worker.ts'],
  'testing/server-thread.ts': ['testing/worker/main.ts'],
  'testing/cluster/start-cluster.ts': ['testing/cluster/worker.ts'],
  'testing/explore/start-exploration.ts': ['testing/explore/worker.ts'],
  // These compute the paths of their programs.
  'cluster-test/differential/runc/runc.test.ts': ['cluster-test/differential/runc/worker.ts'],
  'cluster-test/end-to-end/limits/mounts/mounts.test.ts': PACKAGE,
  'testing/campaign/campaign.long.test.ts': ['testing/campaign/test-support/'],
  // These read what the build has generated.
  'base/node/api-files.ts': ['tools/generate-api/main.ts'],
  'testing/memory/bootstrap-image.ts': ['tools/generate-image/main.ts'],
  'ui/server/ui-server.ts': ['ui/page/', 'ui/model/'],
  // These use the package as its users do.
  'cluster-test/end-to-end/package/': [...PACKAGE, ...MANUAL, 'examples/', 'tools/sbom/main.ts'],
  'cluster-test/upgrade/samples/pages.ts': MANUAL,
  'cluster-test/upgrade/samples/sample-project.ts': PACKAGE,
  'cluster-test/upgrade/frozen/program/main.ts': EXPORTS,
  'cluster-test/fault-injection/power/worker.ts': EXPORTS,
  'cluster-test/end-to-end/raft-library/worker.ts': ['runtime/raft-entry.ts'],
  'tools/generate-reference/reference.long.test.ts': [...PACKAGE, 'docs/reference'],
};

/** A path from the root, or from the file's folder. One in several literals is not followed. */
const BY_PATH = /\b(builtPath\(|packageRoot\(\),|build,|__dirname,)\s*'([^']+)'(?!, ')/g;
/** A script that a test writes may load the package by its name. */
const BY_NAME = /(require\(|from )['"]keelson\b/;
/** The pages and examples that a test names. The product names pages only in its messages. */
const PAGE = /['`]((?:docs|examples)\/[^'`$]*|[A-Z]+\.md)/g;

/** The files that a file uses. A path may also be the start of several. */
function findUses(file: string, sources: ReadonlySet<string>): string[] {
  const text = /\.[jt]s$/.test(file) ? readFileSync(file, 'latin1') : '';
  const paths = [...text.matchAll(BY_PATH)].map(([, base, path = '']) =>
    join(base === '__dirname,' ? dirname(file) : '.', path).replace(/^dist\//, ''),
  );
  const pages = /\.test\.ts$|^cluster-test\//.test(file) ? [...text.matchAll(PAGE)] : [];
  return [
    ...findImports(file, text, (path) => sources.has(path)),
    ...paths.map((path) => path.replace(/\.js$/, '.ts')),
    ...(BY_NAME.test(text) ? PACKAGE : []),
    ...pages.map(([, page = '']) => page),
    ...Object.entries(HIDDEN_USES).flatMap(([user, used]) => (file.startsWith(user) ? used : [])),
  ];
}

/** All files in the nearest folder above `path` that has code. */
function filesAround(path: string, sources: readonly string[]): string[] {
  for (let folder = dirname(path); folder !== '.'; folder = dirname(folder)) {
    const files = sources.filter((file) => file.startsWith(`${folder}/`));
    if (files.some((file) => file.endsWith('.ts'))) return files;
  }
  return [];
}

/** Reads the working tree. The result gives the changed files and all sources that they affect. */
export function readEffects(): (changed: readonly string[]) => string[] {
  const sources = listSources();
  const known = new Set(sources);
  const uses = sources.flatMap((user) => findUses(user, known).map((used) => ({ user, used })));
  const usesOf = Map.groupBy(uses, ({ used }) => used);
  const starts = [...usesOf.keys()].filter((used) => !known.has(used));
  // Data, such as a `.proto` file or a sample, and code without a known user go with their folder.
  const goesWithFolder = (path: string): boolean =>
    !/\.(md|test\.ts)$/.test(path) && !(path.endsWith('.ts') && usesOf.has(path));
  return (changed) => {
    const affected = new Set([
      ...changed,
      ...(changed.some((path) => AFFECTS_ALL.test(path)) ? sources : []),
      ...changed.filter(goesWithFolder).flatMap((path) => filesAround(path, sources)),
      ...starts.filter((start) => changed.some((path) => path.startsWith(start))),
    ]);
    // The loop also visits what it adds.
    for (const path of affected) for (const { user } of usesOf.get(path) ?? []) affected.add(user);
    return [...affected].filter((path) => known.has(path) || changed.includes(path));
  };
}
