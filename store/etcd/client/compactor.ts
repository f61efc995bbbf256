/**
 * Compacts an etcd, which does not do so by default. Every API server runs a compactor, including
 * kube-apiserver, and only one acts per period: the one that finds the compaction key unchanged
 * since its last check. History is therefore kept for one to two periods.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError } from '../../errors';
import type { Revision, TxnKv } from '../../kv';

/** The key that Kubernetes uses: its version counts compactions, its value is the last revision. */
const COMPACTION_KEY = utf8('compact_rev_key');
const PERIOD_MS = 5 * 60 * 1_000;

/** Compacts every five minutes, unless another one does. */
export class EtcdCompactor {
  readonly #parts: { readonly kv: TxnKv; readonly clock: Clock; readonly logger: Logger };
  /** The key's version at the last check, and the revision that was current then. */
  #seen = { version: 0, revision: 0 as Revision };
  #cancel: Cancel;

  constructor(parts: { readonly kv: TxnKv; readonly clock: Clock; readonly logger: Logger }) {
    this.#parts = parts;
    this.#cancel = this.#later();
  }

  stop(): void {
    this.#cancel();
  }

  #later(): Cancel {
    return this.#parts.clock.after(PERIOD_MS, () => {
      this.#cancel = this.#later();
      this.#look().catch((error: unknown) => {
        if (!isStoreError(error)) throw error;
        this.#parts.logger.warn('etcd compaction failed', { error: error.message });
      });
    });
  }

  async #look(): Promise<void> {
    const { kv, logger } = this.#parts;
    const { version, revision: target } = this.#seen;
    const range = { key: COMPACTION_KEY };
    const value = utf8(String(target));
    const { succeeded, revision, results } = await kv.txn({
      compare: [{ range, operator: 'equal', target: 'version', number: version }],
      success: [{ kind: 'put', key: COMPACTION_KEY, value, leaseId: NO_ID, withPrevious: false }],
      failure: [
        {
          kind: 'range',
          range,
          revision: 0 as Revision,
          limit: 1,
          keysOnly: false,
          countOnly: false,
        },
      ],
    });
    const [found] = results;
    const other = found?.kind === 'range' ? found.keyValues[0] : undefined;
    this.#seen = { version: succeeded ? version + 1 : (other?.version ?? 0), revision };
    if (!succeeded) {
      logger.debug('another client is compacting etcd', { to: other && fromUtf8(other.value) });
    } else if (target !== 0) {
      await kv.compact(target);
      logger.debug('compacted etcd', { revision: target });
    }
  }
}
