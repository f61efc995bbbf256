/** Runs what the command line says; a failure is one sentence. */
import { systemCode } from '../base/node';
import { buildProgram } from './program';
import { CommandError, reportFailure } from '../base/failure';

process.stdout.on('error', (error: Error) => {
  // `keelson kv list | head` ends when its reader does.
  if (systemCode(error) !== 'EPIPE') {
    reportFailure(new CommandError(`Cannot write the output: ${error.message}`));
  }
  process.exit();
});

buildProgram().parseAsync().catch(reportFailure);
