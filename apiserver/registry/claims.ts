/**
 * Allocation of values that only one object may hold at a time, such as a Service's IP. A value is
 * claimed in the store before the object is written, so two API servers never both assign it.
 */
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';

/** The write on whose behalf values are claimed. */
export interface ClaimingWrite {
  readonly isDryRun: boolean;
  /** Only finds the errors that the allocation would have, and claims nothing. */
  readonly isTrial?: boolean;
  readonly signal: AbortSignal;
}

/** Starts tracking the claims of a write. */
export type BeginClaims = (write: ClaimingWrite) => Claims;

/** The values that one write claims. */
export interface Claims {
  /** Set by the writer while the object is with the store, so that a failure may have stored it. */
  isObjectSent: boolean;
  /** Returns the object with its values allocated. Fails as Invalid if a requested one is taken. */
  complete(object: KubernetesObject, old: KubernetesObject | undefined): Promise<KubernetesObject>;
  /** After the write, releases the values, newly claimed or of `old`, that `stored` lacks. */
  settle(stored: KubernetesObject | undefined, old?: KubernetesObject): Promise<void>;
}

/**
 * Runs a write that may claim values, and releases them if the write is rejected. If its outcome is
 * unknown, they stay claimed until another write requests them.
 */
export async function claiming<T>(claims: Claims | undefined, write: () => Promise<T>): Promise<T> {
  try {
    return await write();
  } catch (error) {
    if (claims === undefined || !isApiError(error)) throw error;
    if (error.code >= 500 && claims.isObjectSent) throw error;
    const settled = claims.settle(undefined);
    // After a timeout the store may be unavailable, so the response does not wait for the release.
    if (error.code > 500) settled.catch(() => undefined);
    else await settled;
    throw error;
  }
}
