/** Passes a member's log to the logger of its program. */
import type { LogFields, Logger } from '../../../base/ports/logger';
import type { RaftLogger } from './options';

/** Shows peers by the ids that the program chose, where `names` has them. */
export function adaptLogger(
  logger: RaftLogger,
  names: ReadonlyMap<unknown, string>,
  common: LogFields,
): Logger {
  const complete = (fields: LogFields = {}): LogFields => {
    const peer = names.get(fields['peer']);
    return { ...common, ...fields, ...(peer !== undefined && { peer }) };
  };
  return {
    debug: () => undefined,
    info: (message, fields) => logger.info(message, complete(fields)),
    warn: (message, fields) => logger.warn(message, complete(fields)),
    error: (message, fields) => logger.error(message, complete(fields)),
    with: (fields) => adaptLogger(logger, names, complete(fields)),
  };
}
