/** Reports a failed command on stderr. `KEELSON_DEBUG=1` adds the stack trace. */
import { describeFailure } from '../../base/failure';
import { explainDenial } from '../../base/node/disk/denial';
import { printErrorLines } from './print';

/** Writes the failure of a command and sets the exit code. */
export function reportFailure(error: unknown): void {
  printErrorLines(`keelson: ${describeFailure(explainDenial(error))}`);
  if (process.env['KEELSON_DEBUG'] !== undefined && error instanceof Error) {
    printErrorLines(error.stack ?? '');
  }
  process.exitCode = 1;
}
