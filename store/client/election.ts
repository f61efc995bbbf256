/** A leader election: a lock whose holder publishes a value, which any client can observe. */
import { onAbort } from '../../base/async/abortable';
import { prepareRejections } from '../../base/async/rejections';
import { delay } from '../../base/ports/clock';
import { childSignal } from '../../base/async/child-signal';
import type { KeyValue } from '../kv';
import { firstEntry, observeFirst, setValue, withoutNested } from '../lock';
import { maybeKeyValueOf } from './buffers';
import { toBytes, type BytesInput } from './keys';
import {
  acquire,
  deleted,
  ownershipOf,
  toLockRequest,
  type Claim,
  type LockHost,
  type LockOptions,
  type Ownership,
} from './lock';
import { signalOf, type RequestOptions } from './options';
import { isTransient, RETRY_DELAY_MS } from './retry';

/** The leadership of a candidate that was elected. */
export interface Leadership extends Ownership {
  /** Publishes a new value. Rejects if the leadership has ended. */
  proclaim(value: BytesInput, options?: RequestOptions): Promise<void>;
  /** Hands over to the next candidate. Idempotent. If it rejects, the leadership will expire. */
  resign(): Promise<void>;
}

/** An election. A leader's `createRevision` is its fencing revision. */
export interface Election {
  /** Waits until this candidate leads. Candidates are elected in the order of their arrival. */
  campaign(value: BytesInput, options?: LockOptions): Promise<Leadership>;
  /** The leader's key and value; undefined if there is no candidate. */
  leader(options?: RequestOptions): Promise<KeyValue<Buffer> | undefined>;
  /**
   * Yields what `leader` would return, now and after each change, until the signal aborts or the
   * client closes. It may skip a leader that has already resigned.
   */
  observe(options?: { readonly signal?: AbortSignal }): AsyncIterable<KeyValue<Buffer> | undefined>;
}

/** Implements {@link Election}. `closed` aborts when the client closes. */
export function electionOf(host: LockHost, name: Uint8Array, closed: AbortSignal): Election {
  const election: Election = {
    campaign: async (value, options = {}) => {
      const request = toLockRequest('campaign', name, options);
      const claim = await acquire(host, { ...request, value: toBytes('campaign', 'value', value) });
      return leadershipOf(host, claim);
    },
    leader: async (options) =>
      maybeKeyValueOf(
        (await firstEntry(withoutNested(host.kv.withSignal(signalOf('leader', options))), name))
          .first,
      ),
    observe: (options) => observe(host, name, closed, signalOf('observe', options)),
  };
  prepareRejections(election, ['campaign', 'leader'], () => host.clock);
  return election;
}

function leadershipOf({ kv, clock }: LockHost, claim: Claim): Leadership {
  const { entry, lease } = claim;
  const leadership: Leadership = {
    ...ownershipOf(claim),
    proclaim: async (value, options) => {
      const bytes = toBytes('proclaim', 'value', value);
      lease.signal.throwIfAborted();
      // Not retried: a late first attempt could overwrite a later value.
      const written = await setValue(kv.withSignal(signalOf('proclaim', options)), entry, bytes);
      if (written === undefined) throw deleted(entry);
    },
    resign: () => lease.revoke(),
  };
  prepareRejections(leadership, ['proclaim'], () => clock);
  return leadership;
}

async function* observe(
  { kv, clock }: LockHost,
  name: Uint8Array,
  closed: AbortSignal,
  cancelled: AbortSignal | undefined,
): AsyncGenerator<KeyValue<Buffer> | undefined, void> {
  const { signal, end } = childSignal(closed);
  const stopListening = onAbort(cancelled, end);
  /** The `modRevision` of what was yielded last; 0 for no leader. */
  let yielded: number | undefined;
  try {
    while (!signal.aborted) {
      try {
        for await (const { first } of observeFirst(withoutNested(kv), name, signal)) {
          const revision = first?.modRevision ?? 0;
          if (revision !== yielded) yield maybeKeyValueOf(first);
          yielded = revision;
        }
      } catch (error) {
        if (error !== signal.reason && !isTransient(error)) throw error;
        await delay(clock, RETRY_DELAY_MS, signal);
      }
    }
  } finally {
    stopListening();
    end();
  }
}
