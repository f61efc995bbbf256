/** Selects among the keys of a lease, which may be too many to read or to send at once. */
import type { KeySet } from '../auth';

/** Which keys are wanted. By default, all. */
export interface KeySelection {
  readonly from?: Uint8Array;
  readonly except?: KeySet;
  /** Ends after the first key with which the sum of {@link listedBytes} exceeds this. */
  readonly bytesMax?: number;
}

/** The most that a key takes in a response: itself, a tag and a length. */
export function listedBytes(key: Uint8Array): number {
  return key.length + 4;
}
