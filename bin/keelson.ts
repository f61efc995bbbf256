#!/usr/bin/env node
/** The `keelson` command: loads `cli/main`, which the build bundles into `main.js`. */
import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { runWithCompiledCode } from '../base/node/compiled-code';
import { keepNextTickFast } from '../base/node/next-tick';
import { restartWithMallocSettings } from '../runtime/malloc-tuning';

const { enableCompileCache } = nodeModule as { readonly enableCompileCache?: () => unknown };

const BUNDLE = join(__dirname, 'main.js');

/** The long-running commands, each with its own compile cache. All others share one. */
const PROCESSES = ['up', 'replica', 'apiserver', 'envtest-kube-apiserver', 'kind-server'];

/** Names a command's compile cache. Its first run fills it, so envtest's `--help` gets another. */
function cacheNameOf([command = '', ...flags]: readonly string[]): string {
  if (command === 'run' && flags.includes('--')) return 'memory';
  const isShort = flags.some((flag) => ['--help', '-h', '--version'].includes(flag));
  if (isShort || !PROCESSES.includes(command)) return 'other';
  return flags.includes('--memory') ? 'memory' : command;
}

if (require.main === module && ['etcd', 'replica'].includes(process.argv[2] ?? '')) {
  restartWithMallocSettings(process.argv0, process.argv.slice(1));
}
keepNextTickFast();
if (enableCompileCache === undefined) {
  runWithCompiledCode(BUNDLE, cacheNameOf(process.argv.slice(2)));
} else {
  enableCompileCache();
  require(BUNDLE);
}
