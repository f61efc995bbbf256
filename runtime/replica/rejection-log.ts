/** Logs failed handshakes. Each reason has its own limit, so that port probes hide no other. */
import type { ServiceContext } from '../service';

const WINDOW_MS = 10_000;
const ADDRESSES_PER_REASON = 3;
const REASONS_MAX = 20;

/** Logs an address and reason once per window. A line counts those dropped since the last. */
export function rejectionLog(
  message: string,
  { clock, logger }: Pick<ServiceContext, 'clock' | 'logger'>,
): (address: string, reason: string) => void {
  const logged = new Map<string, readonly string[]>();
  let windowEndMs = Number.NEGATIVE_INFINITY;
  let suppressed = 0;
  return (address, reason) => {
    if (clock.monotonicMs() >= windowEndMs) {
      windowEndMs = clock.monotonicMs() + WINDOW_MS;
      logged.clear();
    }
    const addresses = logged.get(reason) ?? [];
    const isFull = addresses.length >= ADDRESSES_PER_REASON || logged.size >= REASONS_MAX;
    if (isFull || addresses.includes(address)) {
      suppressed++;
      return;
    }
    logged.set(reason, [...addresses, address]);
    const fields = { address, reason, ...(suppressed > 0 && { suppressed }) };
    logger.warn(message, fields);
    suppressed = 0;
  };
}
