/**
 * `npm run bench -- page`: runs the commands of docs/reference/benchmarks.md, and writes their
 * tables into it. Each output stays in `.cache/performance/COMMIT/`, so an interrupted run resumes.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { describeProcessors } from '../harness/comparison';
import { argumentsOf, commandsNamed, commandsOf, tablesOf, withMeasurement } from './page-text';

/** The flags. A name in `only` or `skip` is a command's number, or its first words. */
export interface PageOptions {
  readonly only?: string | undefined;
  readonly skip?: string | undefined;
  /** Is passed on. No other flag is, because the page would then show the wrong command. */
  readonly dir?: string | undefined;
  /** Only lists the commands. */
  readonly isDryRun: boolean;
}

const PAGE = join(packageRoot(), 'docs/reference/benchmarks.md');
const CACHE = join(packageRoot(), '.cache/performance');
/** The files that can change a figure. The page is not among them, so it can be committed. */
const CODE = ['--', '.', ':!docs', ':!*.md', ':!*.test.ts'];

/** Returns the exit code, which is 1 if a command failed. Its tables then stay as they were. */
export function benchPage({ only, skip, dir, isDryRun }: PageOptions): number {
  const all = commandsOf(fs.readFileSync(PAGE, 'utf8'));
  const named = (name: string): readonly string[] => commandsNamed(all, name);
  const [wanted, skipped = []] = [only, skip].map((names) => names?.split(','));
  const unknown = [...(wanted ?? []), ...skipped].find((name) => named(name).length === 0);
  if (unknown !== undefined) {
    console.error(`The page has no command "${unknown}". --dry-run lists them.`);
    return 2;
  }
  const commit = commitOfCode();
  if (commit === undefined && !isDryRun) {
    console.error('Commit your changes first, since the page names the commit that it measured.');
    return 2;
  }
  const omitted = skipped.flatMap(named);
  const commands = (wanted?.flatMap(named) ?? all).filter((each) => !omitted.includes(each));
  const origin = `commit ${String(commit)}, on ${describeProcessors()}, with ${describePrograms()}`;
  let exitCode = 0;
  for (const command of commands) {
    const args = argumentsOf(command);
    const hash = createHash('sha256').update(`${origin}\n${command}`).digest('hex').slice(0, 8);
    const log = join(CACHE, String(commit), `${args[0]}-${hash}.log`);
    const isMeasured = fs.existsSync(log);
    const number = String(all.indexOf(command) + 1).padStart(2);
    console.log(`${number}  ${isMeasured ? 'done' : 'due '}  ${command}`);
    if (isDryRun || commit === undefined) continue;
    try {
      console.log(`  ${isMeasured ? 'Reusing' : 'Measuring into'} ${log}`);
      if (!isMeasured) measure([...args, ...(dir ? ['--dir', dir] : [])], commit, log);
      const measured = { tables: tablesOf(fs.readFileSync(log, 'utf8')), origin };
      fs.writeFileSync(PAGE, withMeasurement(fs.readFileSync(PAGE, 'utf8'), command, measured));
    } catch (error) {
      console.error(`  Failed: ${(error as Error).message}`);
      exitCode = 1;
    }
  }
  return exitCode;
}

/** The log gets its name only once it is known to be a whole measurement of this commit. */
function measure(args: readonly string[], commit: string, log: string): void {
  const expectCommit = (): void => {
    if (commitOfCode() !== commit) throw new Error(`The code is no longer that of ${commit}.`);
  };
  expectCommit();
  const partial = `${log}.partial`;
  fs.mkdirSync(dirname(log), { recursive: true });
  const output = fs.openSync(partial, 'w');
  // Through npm, which first rebuilds a stale `dist/`.
  const { status } = spawnSync('npm', ['run', '--silent', 'bench', '--', ...args], {
    cwd: packageRoot(),
    stdio: ['ignore', output, output],
  });
  fs.closeSync(output);
  if (status !== 0) throw new Error(`The benchmark did not exit with 0. See ${partial}`);
  expectCommit();
  tablesOf(fs.readFileSync(partial, 'utf8'));
  fs.renameSync(partial, log);
}

/** The last commit that changed the code. Undefined if the files differ from it. */
function commitOfCode(): string | undefined {
  const git = (...args: readonly string[]): string =>
    execFileSync('git', [...args, ...CODE], { cwd: packageRoot(), encoding: 'utf8' }).trim();
  if (git('status', '--porcelain') !== '') return undefined;
  return git('log', '-1', '--format=%H').slice(0, 8);
}

/** The versions of Node.js and of the peers on PATH. */
function describePrograms(): string {
  const programs = { node: 'Node.js', etcd: 'etcd', 'kube-apiserver': 'kube-apiserver' };
  const found = Object.entries(programs).flatMap(([program, name]) => {
    const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
    return status === 0 ? `${name} ${/\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? stdout.trim()}` : [];
  });
  return new Intl.ListFormat('en-GB').format(found);
}
