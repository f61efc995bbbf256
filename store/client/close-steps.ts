/** What a subclass of `StoreClient` needs for its own `close`. A symbol keeps it out of the API. */
import type { StoreError } from '../errors';

export const CLOSE_STEPS: unique symbol = Symbol('close steps');

export interface CloseSteps {
  /** Aborts the signals of all leases and locks, and keeps them while their callbacks finish. */
  drain(): Promise<void>;
  /** Ends all leases and locks with the failure of their store. */
  abortLeases(failure: StoreError): void;
}
