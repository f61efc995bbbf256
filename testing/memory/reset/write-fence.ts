/**
 * Rejects writes that were waiting for a webhook or for their body during a reset. They were
 * checked against the old state, and would leak into the next test, perhaps with a namespace or a
 * CRD that no longer exists.
 */
import type { AdmissionAttributes, AdmissionPlugin } from '../../../apiserver/admission';
import { ApiError } from '../../../apiserver/machinery/status';
import type { WebhookClient } from '../../../apiserver/webhook';

const NAME = 'ResetFence';

/** Checks at the end of admission that no reset has happened since a write arrived. */
export class WriteFence {
  /** The epoch in which a request, identified by its signal, arrived. */
  readonly #entered = new WeakMap<AbortSignal, number>();
  #epoch = 0;

  /** Records the arrival of a write. */
  enter(signal: AbortSignal): void {
    this.#entered.set(signal, this.#epoch);
  }

  /** Dooms every write that is in flight now. */
  advance(): void {
    this.#epoch += 1;
  }

  /** The plugins, with the fence after the last webhook. */
  around(plugins: readonly AdmissionPlugin[]): readonly AdmissionPlugin[] {
    const leave: AdmissionPlugin = { name: NAME, validate: (write) => this.#check(write) };
    // ResourceQuota comes last and writes, so a doomed write must not reach it.
    const quota = plugins.findIndex(({ name }) => name === 'ResourceQuota');
    return plugins.toSpliced(quota < 0 ? plugins.length : quota, 0, leave);
  }

  /** Ends the webhook calls of doomed writes, which could block a controller for 30 s. */
  cancelDoomed(webhooks: WebhookClient): void {
    webhooks.cancel(resetConflict(), ({ signal }) => this.#isDoomed(signal));
  }

  #check({ signal }: AdmissionAttributes): Promise<void> {
    return this.#isDoomed(signal) ? Promise.reject(resetConflict()) : Promise.resolve();
  }

  #isDoomed(signal: AbortSignal | undefined): boolean {
    const epoch = signal === undefined ? undefined : this.#entered.get(signal);
    return epoch !== undefined && epoch !== this.#epoch;
  }
}

function resetConflict(): ApiError {
  const message = 'the cluster was reset while this request was in flight';
  return new ApiError({ code: 409, reason: 'Conflict', message });
}
