/**
 * A claim at a member of release 0.7.0, which the client has to write and renew itself. It waits
 * for no other claim, and commits do not give way to it: it only keeps new turns from starting.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { TxnKv } from '../../kv';
import { claimTxn, LAPSE_MS, RENEWAL_MS, type ClaimRequest, type TurnGrant } from '../../wire';

/** A claim whose owner must call `end`. */
export class WrittenClaim {
  readonly #kv: Pick<TxnKv, 'txn'>;
  readonly #clock: Clock;
  #keys: readonly Uint8Array[] = [];
  #cancelRenewal: Cancel | undefined;

  constructor(kv: Pick<TxnKv, 'txn'>, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
  }

  /** Claims these keys. Those that it no longer has lapse. */
  async change(request: ClaimRequest): Promise<TurnGrant> {
    const keys = [...request.keys, ...(request.readKeys ?? [])];
    const known = new Set(this.#keys.map(bytesId));
    this.#keys = keys;
    this.#renew(request.holdMs);
    const added = keys.filter((key) => !known.has(bytesId(key)));
    return { isGranted: await this.#write(added.length > 0 ? added : keys, true) };
  }

  end(): void {
    this.#cancelRenewal?.();
    void this.#write(this.#keys, false);
  }

  #renew(forMs: number): void {
    this.#cancelRenewal?.();
    if (forMs <= LAPSE_MS) return;
    this.#cancelRenewal = this.#clock.after(RENEWAL_MS, () => {
      void this.#write(this.#keys, true);
      this.#renew(forMs - RENEWAL_MS);
    });
  }

  async #write(keys: readonly Uint8Array[], isHeld: boolean): Promise<boolean> {
    try {
      await Promise.all(keys.map((key) => this.#kv.txn(claimTxn({ keys: [key], isHeld }))));
      return true;
    } catch {
      // A claim is only advice, and the commit reports what is wrong with the store.
      // Further renewals would keep the process of a closed client alive.
      this.#cancelRenewal?.();
      return false;
    }
  }
}
