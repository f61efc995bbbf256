/**
 * Runs the compiled test file that its first argument names, without tap's tracking of promises.
 * tap enters every promise in a map, to find the test that an uncaught error belongs to. That takes
 * up to a third of a file's CPU time, so here such an error fails the test that is running.
 */
import { runMain } from 'node:module';
import { dirname, resolve } from 'node:path';
import type { Base } from 'tap';

const TRACKER = require.resolve('async-hook-domain', {
  paths: [dirname(require.resolve('tap'))],
});

/** Takes the place of the tracker's class, and only keeps the error handler of a test. */
class Domain {
  readonly onerror: unknown;
  constructor(onerror: unknown) {
    this.onerror = onerror;
  }
  destroy(): void {}
}

function innermost(test: Base & { readonly activeSubtests?: ReadonlySet<Base> }): Base {
  const child = [...(test.activeSubtests ?? [])].at(-1);
  return child === undefined ? test : innermost(child);
}

require.cache[TRACKER] = { loaded: true, exports: { Domain } } as NodeJS.Module;

// Node.js also reports an unhandled rejection here, unless the test listens for those.
process.on('uncaughtException', (error, origin) => {
  // After the last test, tap only prints the error.
  process.exitCode = 1;
  const { t } = require('tap') as typeof import('tap');
  innermost(t).hookDomain.onerror(error, origin);
});

const file = resolve(process.argv[2] ?? '');

process.argv.splice(1, 2, file);
runMain();
