#!/usr/bin/env node
/** The `keelson` command: loads `cli/main`, which the build bundles into `main.js`. */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { keepNextTickFast } from '../base/node/next-tick';
import { restartWithMallocSettings } from '../runtime/malloc-tuning';

const BUNDLE = join(__dirname, 'main.js');

if (require.main === module && ['etcd', 'replica'].includes(process.argv[2] ?? '')) {
  restartWithMallocSettings(process.argv0, process.argv.slice(1));
}
keepNextTickFast();
enableCompileCache();
require(BUNDLE);
