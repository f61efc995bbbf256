/** Logs how far the verification of a large store's tables has come. */
import type { Clock } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import type { LevelTable } from '../formats/manifest';

const INTERVAL_MS = 5_000;

/** The result takes each table that has passed. It logs nothing if all pass within five seconds. */
export function logVerification(
  tables: readonly LevelTable[],
  { clock, logger }: { readonly clock?: Clock | undefined; readonly logger: Logger },
): (table: LevelTable) => void {
  if (clock === undefined) return () => undefined;
  const totalBytes = tables.reduce((sum, { size }) => sum + size, 0);
  const startMs = clock.monotonicMs();
  let loggedMs = startMs;
  let bytes = 0;
  return ({ size }) => {
    const nowMs = clock.monotonicMs();
    bytes += size;
    if (bytes < totalBytes && nowMs - loggedMs >= INTERVAL_MS) {
      loggedMs = nowMs;
      logger.info('still verifying the tables', { bytes, totalBytes });
    } else if (bytes === totalBytes && loggedMs > startMs) {
      logger.info('verified the tables', { bytes, seconds: Math.round((nowMs - startMs) / 1_000) });
    }
  };
}
