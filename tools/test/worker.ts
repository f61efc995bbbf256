/**
 * Runs the test files that its arguments name, one after another, and stops at the first that
 * fails. The files share loaded and optimized code, but each has a root test of its own.
 */
import { once } from 'node:events';
import { closeSync, openSync, writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import tap, { Test } from 'tap';
import { logPath, PROGRESS_DESCRIPTOR } from './channels';

/** How long after its last test a file may keep the event loop alive. */
const LEAK_TIMEOUT_MS = 60_000;

const load = createRequire(__filename);
const tapModule = load.cache[load.resolve('tap')] as NodeJS.Module;
const { timeout = 0 } = tap.options;

/** Resolves with the file's root test when nothing of it is left to run. */
async function runFile(file: string): Promise<Pick<Test, 'results'>> {
  const root = new Test({
    name: file,
    timeout,
    cb: () => {
      tapModule.exports = root;
      load(resolve('dist', file.replace(/\.ts$/, '.js')));
      root.end();
    },
  });
  root.testdirName = resolve('.tap', 'fixtures', file.replaceAll('/', '-'));
  const log = openSync(logPath(file, 'tap'), 'w');
  root.on('data', (text) => writeSync(log, text));
  let leakTimer: NodeJS.Timeout | undefined;
  root.runMain(() => {
    root.setTimeout(0);
    leakTimer = setTimeout(failOnLeak, LEAK_TIMEOUT_MS).unref();
  });

  // A file is over when a process of its own would exit, so a leaked socket or timer fails it.
  await once(process, 'beforeExit');
  if (root.results === undefined) root.endAll();
  // The event loop must have work again, or there would be no next `beforeExit`.
  await new Promise(setImmediate);
  clearTimeout(leakTimer);
  closeSync(log);
  return root;
}

function failOnLeak(): void {
  const resources = process.getActiveResourcesInfo().join(', ');
  console.error(`The tests have ended, but these keep the process alive: ${resources}`);
  process.exit(1);
}

async function runFiles(files: readonly string[]): Promise<void> {
  const roots: Pick<Test, 'results'>[] = [];
  for (const file of files) {
    if (roots.length > 0) writeSync(PROGRESS_DESCRIPTOR, '\n');
    roots.push(await runFile(file));
    // An assertion after a file's last test is in no TAP stream, and may come during a later file.
    if (roots.some(({ results }) => results?.ok !== true)) process.exitCode = 1;
    if (Number(process.exitCode ?? 0) !== 0) return;
  }
}

// The process's own root test has no tests, and must not time out.
tap.setTimeout(0);
void runFiles(process.argv.slice(2));
