/** Gives a hub the calls `findings` and `locks`. */
import { delay, type Clock } from '../../../base/ports/clock';
import { isStoreError } from '../../errors';
import { StoreFindings } from '../findings';
import type { FaultHub } from './hub';

/** Without a quorum, a call tells what is known after this time. A campaign polls the locks. */
const CATCH_UP_MS = { findings: 5000, locks: 1000 } as const;

/** Call it before the hub has a member. */
export function offerFindings(hub: FaultHub, clock: Clock): void {
  const findings = new StoreFindings(clock);
  hub.listen((sighting) => findings.see(sighting));
  for (const name of ['findings', 'locks'] as const) {
    hub.answer(name, async () => {
      const done = new AbortController();
      try {
        await Promise.race([hub.catchUp(), delay(clock, CATCH_UP_MS[name], done.signal)]);
      } catch (error) {
        if (!isStoreError(error)) throw error;
      } finally {
        done.abort();
      }
      return findings[name]();
    });
  }
}
