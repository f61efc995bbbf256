/** The thread's entry point: loads `main.ts`, which the build bundles into `bin/worker.js`. */
import { runWithCompiledCode } from '../../base/node/compiled-code';
import { builtPath } from '../../base/node/package-info';

runWithCompiledCode(builtPath('bin/worker.js'), 'server');
