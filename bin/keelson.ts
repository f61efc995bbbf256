#!/usr/bin/env node
/** The `keelson` command: loads `cli/main`, which the build bundles into `main.js`. */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { keepNextTickFast } from '../base/node/process/next-tick';
import { restartWithMallocSettings } from '../runtime/malloc-tuning';

const BUNDLE = join(__dirname, 'main.js');
/** As in `engines`, which npm only warns of. */
const NODE_MAJOR_MIN = 26;

// Bun and Deno report the Node.js that they imitate.
const isNode = !('Bun' in globalThis || 'Deno' in globalThis);
if (isNode && Number.parseInt(process.versions.node) < NODE_MAJOR_MIN) {
  process.stderr.write(
    `keelson needs Node.js ${NODE_MAJOR_MIN} or newer, but this is ${process.version}.\n`,
  );
  process.exit(1);
}
if (require.main === module && ['etcd', 'replica'].includes(process.argv[2] ?? '')) {
  restartWithMallocSettings(process.argv0, process.argv.slice(1));
}
keepNextTickFast();
enableCompileCache();
require(BUNDLE);
