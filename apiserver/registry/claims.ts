/**
 * Allocation of values that only one object may hold at a time, such as a Service's IP. They are
 * chosen before validating admission, and claimed in the transaction that stores the object.
 */
import type { KubernetesObject } from '../machinery/object';
import { timeout } from '../machinery/status';
import type { Commit } from '../storage';

/** The write on whose behalf values are chosen. */
export interface ClaimingWrite {
  readonly isDryRun: boolean;
  readonly signal: AbortSignal;
}

/** Starts the allocation of a write. */
export type BeginClaims = (write: ClaimingWrite) => Claims;

/** The values of one write. */
export interface Claims {
  /** Returns the object with free values. Fails as Invalid if a requested one is taken. */
  complete(object: KubernetesObject, old: KubernetesObject | undefined): Promise<KubernetesObject>;
  /** Stores the object with its claims. It may throw {@link LostClaim}. */
  readonly commit: Commit;
  /** Deletes what must not outlive a removed object. */
  afterRemoval(object: KubernetesObject): Promise<void>;
  /** Lets other writes of this server choose the values that this one chose. */
  end(): void;
}

/** Another write has taken a value since it was chosen, so nothing was stored. */
export class LostClaim extends Error {
  constructor() {
    super('a chosen value was taken meanwhile');
  }
}

/** Runs a write with its claims, and again whenever it loses one. */
export async function claiming<Context extends ClaimingWrite, Result>(
  begin: BeginClaims,
  context: Context,
  write: (context: Context & { readonly claims: Claims }) => Promise<Result>,
): Promise<Result> {
  for (;;) {
    const claims = begin(context);
    try {
      return await write({ ...context, claims });
    } catch (error) {
      if (!(error instanceof LostClaim)) throw error;
      if (context.signal.aborted) throw timeout();
    } finally {
      claims.end();
    }
  }
}
