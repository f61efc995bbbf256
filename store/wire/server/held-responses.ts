/**
 * Responses that wait for room on a link. A few reads of large values would otherwise overflow and
 * end the link, and so would their retry.
 */
import type { Link } from '../../../base/ports/network';
import { pairBytes, txnAnswerBytes } from '../../answer-size';
import type { StoreError } from '../../errors';
import { WIRE_LIMITS } from '../flow-control';
import type { ServerBody } from '../messages';

/**
 * Responses are held above this link backlog. It is well above the level at which watches pause,
 * and leaves room for the largest response below the link's own limit.
 */
const LINK_BYTES_MAX = 4 * WIRE_LIMITS.linkBufferedBytesMax;

/** The queue of one connection. */
export class HeldResponses {
  readonly #link: Pick<Link, 'bufferedBytes'>;
  readonly #held: { readonly bytes: number; readonly write: () => void }[] = [];
  #bytes = 0;

  constructor(link: Pick<Link, 'bufferedBytes'>) {
    this.#link = link;
  }

  get isOverfull(): boolean {
    return this.#bytes > WIRE_LIMITS.heldBytesMax;
  }

  /** Calls `write` once the link has room, and all earlier responses are written. */
  add(response: ServerBody | StoreError, write: () => void): void {
    if (this.#held.length === 0 && this.#link.bufferedBytes <= LINK_BYTES_MAX) {
      write();
      return;
    }
    const bytes = response instanceof Error ? 0 : bytesOf(response);
    this.#held.push({ bytes, write });
    this.#bytes += bytes;
  }

  /** Writes while the link has at most `linkBytesMax` unsent. */
  drain(linkBytesMax = LINK_BYTES_MAX): void {
    while (this.#link.bufferedBytes <= linkBytesMax) {
      const next = this.#held.shift();
      if (next === undefined) return;
      this.#bytes -= next.bytes;
      next.write();
    }
  }
}

function bytesOf(body: ServerBody): number {
  if ('keyValue' in body) return pairBytes(body.keyValue);
  if ('keyValues' in body) return body.keyValues.reduce((sum, pair) => sum + pairBytes(pair), 0);
  if (body.kind === 'txn') return txnAnswerBytes(body.result, WIRE_LIMITS.heldBytesMax);
  if (body.kind === 'sizes')
    return body.versions.reduce((sum, { key }) => sum + key.length + 64, 0);
  if (body.kind === 'reach') return 16 * body.periods.length;
  if (body.kind === 'retainedEvents') {
    return body.events.reduce(
      (sum, it) => sum + pairBytes(it.keyValue) + pairBytes(it.previous),
      0,
    );
  }
  if (body.kind === 'load') return 512 * (body.clients.length + body.prefixes.length);
  if (body.kind !== 'leaseTimeToLive') return 0;
  return body.lease.keys.reduce((sum, key) => sum + key.length, 0);
}
