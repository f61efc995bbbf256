/** The entry point of a `KitThread`. Each program has a code cache of its own. */
import { workerData } from 'node:worker_threads';
import { runWithCompiledCode } from '../../base/node/compiled-code';
import { builtPath } from '../../base/node/package-info';

runWithCompiledCode(builtPath('bin/main.js'), workerData as string);
