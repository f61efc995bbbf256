/**
 * Keeps a command that ends early from exiting with 0. A signal already ends it with another code.
 * Node.js itself would exit with 0 when nothing is left to wait for, even in mid-command.
 */
import { constants } from 'node:os';
import { CommandError } from '../base/failure';
import { systemCode } from '../base/node';
import { reportFailure } from './output/failure';

/**
 * The commands that end with their reader, as in `keelson kv list | head`, and their exit codes.
 * Any other runs to its end without output, since it may be between two writes or yet to fail.
 */
const ENDS_WITH_READER: Readonly<Record<string, number>> = {
  'kv get': 0,
  'kv list': 0,
  'kv watch': 0,
  top: 0,
  demo: 0,
  'lease keep-alive': 128 + constants.signals.SIGPIPE,
};

/** Runs the command of the command line `words`, and sets the exit code if it fails. */
export function runToEnd(words: readonly string[], command: () => Promise<unknown>): void {
  const exitCode = ENDS_WITH_READER[words.slice(0, 2).join(' ')] ?? ENDS_WITH_READER[`${words[0]}`];
  process.stdout.on('error', (error: Error) => {
    if (systemCode(error) !== 'EPIPE') {
      reportFailure(new CommandError(`Cannot write the output: ${error.message}`));
      process.exit();
    }
    if (typeof exitCode === 'number') process.exit(process.exitCode ?? exitCode);
  });
  // A message without a reader must not end a command between two writes.
  process.stderr.on('error', () => undefined);
  const abandoned = (): void =>
    reportFailure(
      new CommandError(
        'The command ended before it had finished, and may have done only a part of its work. ' +
          'Check the result, and repeat it.',
      ),
    );
  process.once('beforeExit', abandoned);
  void command()
    .catch(reportFailure)
    .finally(() => process.off('beforeExit', abandoned));
}
