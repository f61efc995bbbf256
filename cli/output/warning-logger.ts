/** Shows the warnings of an offline operation on standard error. */
import { StderrLogger } from '../../base/node';
import type { Logger } from '../../base/ports/logger';
import { printError } from './print';

/** Each line names `directory`. */
export function warningLogger(directory: string): Logger {
  return new StderrLogger({
    writer: { write: printError },
    level: 'warn',
    format: 'human',
    wallMs: Date.now,
    fields: { directory },
  });
}
