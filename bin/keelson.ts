#!/usr/bin/env node
/** The `keelson` command: its code is in `main`, which the build makes one large file. */
import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { runWithCompiledCode } from '../cli/compiled-code';

const { enableCompileCache } = nodeModule as { readonly enableCompileCache?: () => unknown };

/** What a cluster consists of; all other commands are short, and alike. */
const PROCESSES = ['up', 'replica', 'apiserver'];

if (enableCompileCache === undefined) {
  const command = process.argv[2] ?? '';
  runWithCompiledCode(join(__dirname, 'main.js'), PROCESSES.includes(command) ? command : 'other');
} else {
  enableCompileCache();
  require('../cli/main');
}
