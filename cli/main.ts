/** Runs what the command line says; a failure is one sentence. */
import { CommandError } from '../base/failure';
import { systemCode } from '../base/node';
import { reportFailure } from './output/failure';
import { buildProgram } from './program';

process.stdout.on('error', (error: Error) => {
  // `keelson kv list | head` ends when its reader does.
  if (systemCode(error) !== 'EPIPE') {
    reportFailure(new CommandError(`Cannot write the output: ${error.message}`));
  }
  process.exit();
});

buildProgram().parseAsync().catch(reportFailure);
