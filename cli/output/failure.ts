/** Reports a failed command on stderr. `KEELSON_DEBUG=1` adds the stack trace. */
import { escapeLines } from '../../base/encoding/escape-controls';
import { describeFailure } from '../../base/failure';
import { explainDenial } from '../../base/node/denial';

/** Writes the failure of a command and sets the exit code. */
export function reportFailure(error: unknown): void {
  process.stderr.write(`keelson: ${escapeLines(describeFailure(explainDenial(error)))}\n`);
  if (process.env['KEELSON_DEBUG'] !== undefined && error instanceof Error) {
    process.stderr.write(`${error.stack ?? ''}\n`);
  }
  process.exitCode = 1;
}
