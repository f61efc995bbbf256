/** Runs what the command line says; a failure is one sentence. */
import { CommandError } from '../base/failure';
import { systemCode } from '../base/node';
import { ignoreStraySignals } from '../base/node/stray-signals';
import { reportFailure } from './output/failure';
import { buildProgram } from './program';

/** Commands that print before they know their exit code: an early end would report a success. */
const OUTLIVE_READER = ['verify', 'cluster-test', 'up', 'etcd'];

ignoreStraySignals();

process.stdout.on('error', (error: Error) => {
  if (systemCode(error) !== 'EPIPE') {
    reportFailure(new CommandError(`Cannot write the output: ${error.message}`));
  } else if (OUTLIVE_READER.includes(process.argv[2] ?? '')) return;
  // `keelson kv list | head` ends when its reader does.
  process.exit();
});

buildProgram().parseAsync().catch(reportFailure);
