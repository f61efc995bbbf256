/** The calls of a cluster's handle that reach the hub of its store faults. */
import type { Finding } from '../../../apiserver/control';
import { faultsHandle } from '../../../base/faults/handle';
import { hubIn } from '../../../runtime/store-faults/call-hub';
import type {
  HeldLock,
  StoreFaults,
  StoreFinding,
  StoreRequest,
  StoreRequestFilter,
} from '../../../store/faults/contract';
import { faultCallsOf, type CallHub } from '../../../store/faults/hub/calls';

/** What a cluster offers with `enableFaults`. */
export interface StoreFaultCalls {
  /** Faults of the requests and watches of the store's clients, on all replicas. */
  readonly storeFaults: StoreFaults;
  /** The last 5,000 requests of the store's clients, oldest first. */
  storeRequests(filter?: StoreRequestFilter): Promise<StoreRequest[]>;
  /** The mistakes of the store's clients, such as a write after the loss of a lock, and the API's. */
  findings(): Promise<(StoreFinding | Finding)[]>;
  /** Who holds a lock or leads an election. */
  locks(): Promise<HeldLock[]>;
}

/** Implements {@link StoreFaultCalls}. `checkRunning` throws after the cluster's stop. */
export function storeFaultCalls(
  dataDir: string,
  checkRunning: (method: string) => void,
): StoreFaultCalls {
  const hubFor = (method: string): CallHub => {
    checkRunning(method);
    return hubIn(dataDir);
  };
  return {
    storeFaults: faultsHandle('storeFaults', (method) => faultCallsOf(hubFor(method))),
    storeRequests: async (filter) =>
      (await hubFor('storeRequests')('requests', [filter])) as StoreRequest[],
    findings: async () => (await hubFor('findings')('findings', [])) as StoreFinding[],
    locks: async () => (await hubFor('locks')('locks', [])) as HeldLock[],
  };
}
