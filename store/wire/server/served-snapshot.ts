/**
 * Serves a connection's snapshot download: one at a time, and one piece per request. A client that
 * stops reading therefore costs one piece, and the store decides how long it holds the state.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { Link } from '../../../base/ports/network';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import type { ServerBody } from '../messages';

/** A download of a point-in-time state. */
export interface SnapshotReading {
  readonly revision: Revision;
  /** What a receiver needs before the first piece. */
  readonly header: Uint8Array;
  /** A summary of the sender's log, which covers the state (R72, S91). */
  readonly history?: Uint8Array | undefined;
  /** About how long all pieces are together; 0 or absent while that is unknown. */
  readonly estimatedBytes?: number;
  /**
   * The next piece; undefined at the end. One call at a time. The reader does not count as idle
   * while `progress` rises.
   */
  next(progress?: () => number | undefined): Promise<Uint8Array | undefined>;
  /** Releases the state. Idempotent, and safe at any time. */
  close(): void;
}

/** Which state to read. */
export interface SnapshotRequest {
  /** Accepts a stale state. Otherwise it includes every write acknowledged before the call. */
  readonly serializable: boolean;
  /** For a member of the cluster. A backup leaves the client sessions out. */
  readonly withSessions?: boolean;
}

/** A store whose state can be downloaded. */
export interface SnapshotSource {
  openSnapshot(request: SnapshotRequest): Promise<SnapshotReading>;
}

type Answer = Extract<ServerBody, { readonly kind: 'snapshot' }>;

/** The snapshot download of one connection. */
export class ServedSnapshot {
  readonly #link: Pick<Link, 'receivedBytes'>;
  #reading: SnapshotReading | undefined;
  #isBusy = false;
  #isClosed = false;

  constructor(link: Pick<Link, 'receivedBytes'>) {
    this.#link = link;
  }

  /** Starts a download, and closes the previous one. */
  open(source: SnapshotSource, request: SnapshotRequest): Promise<Answer> {
    return this.#alone(async () => {
      this.#reading?.close();
      this.#reading = undefined;
      const reading = await source.openSnapshot(request);
      if (this.#isClosed) reading.close();
      this.#reading = reading;
      const { revision, header, history } = reading;
      return { kind: 'snapshot', revision, bytes: header, ...(history && { history }) };
    });
  }

  /** The next piece; an empty one is the end. */
  read(): Promise<Answer> {
    return this.#alone(async () => {
      const reading = this.#reading;
      if (reading === undefined) throw refusal('no snapshot is open on this connection');
      const bytes = await reading.next(() => this.#link.receivedBytes);
      const { revision, estimatedBytes = 0 } = reading;
      return { kind: 'snapshot', revision, bytes: bytes ?? EMPTY_BYTES, estimatedBytes };
    });
  }

  /** The connection is gone. */
  close(): void {
    this.#isClosed = true;
    this.#reading?.close();
  }

  async #alone(work: () => Promise<Answer>): Promise<Answer> {
    if (this.#isBusy) throw refusal('the previous request is still in flight');
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#isBusy = false;
    }
  }
}

function refusal(why: string): Error {
  return storeError('STORE_INVALID', `Invalid snapshot request: ${why}`);
}
