#!/usr/bin/env node
/** The `keelson` command: loads `cli/main`, which the build bundles into `main.js`. */
import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { runWithCompiledCode } from '../base/node/compiled-code';

const { enableCompileCache } = nodeModule as { readonly enableCompileCache?: () => unknown };

const BUNDLE = join(__dirname, 'main.js');

/** What a cluster consists of; all other commands are short, and alike. */
const PROCESSES = ['up', 'replica', 'apiserver', 'envtest-kube-apiserver'];

if (enableCompileCache === undefined) {
  const command = process.argv[2] ?? '';
  const use = PROCESSES.includes(command) ? command : 'other';
  runWithCompiledCode(BUNDLE, process.argv.includes('--memory') ? 'memory' : use);
} else {
  enableCompileCache();
  require(BUNDLE);
}
