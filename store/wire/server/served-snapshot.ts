/**
 * The snapshot that a client reads from its connection (spec: store 7): one at a time, one piece
 * for each time that the client asks. So a client that stops reading costs a piece, and how long
 * the state is held for it is up to the store.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import type { ServerBody } from '../messages';

/** The state of one moment, being read out. */
export interface SnapshotReading {
  readonly revision: Revision;
  /** What a receiver needs before the first piece. */
  readonly header: Uint8Array;
  /** The next piece; undefined at the end. One call at a time. */
  next(): Promise<Uint8Array | undefined>;
  /** Lets go of the state. May be called at any time, and twice. */
  close(): void;
}

/** Which state to read. */
export interface SnapshotRequest {
  /** Otherwise the state includes every write that was acknowledged before the call. */
  readonly serializable: boolean;
  /** For a member of the cluster. A backup leaves the client sessions out. */
  readonly withSessions?: boolean;
}

/** A store that gives its state away. */
export interface SnapshotSource {
  openSnapshot(request: SnapshotRequest): Promise<SnapshotReading>;
}

type Answer = Extract<ServerBody, { readonly kind: 'snapshot' }>;

/** What one connection reads. */
export class ServedSnapshot {
  readonly #source: SnapshotSource;
  #reading: SnapshotReading | undefined;
  #isBusy = false;
  #isClosed = false;

  constructor(source: SnapshotSource) {
    this.#source = source;
  }

  /** Begins, and ends what was read before. */
  open(request: SnapshotRequest): Promise<Answer> {
    return this.#alone(async () => {
      this.#reading?.close();
      this.#reading = undefined;
      const reading = await this.#source.openSnapshot(request);
      if (this.#isClosed) reading.close();
      this.#reading = reading;
      return { kind: 'snapshot', revision: reading.revision, bytes: reading.header };
    });
  }

  /** The next piece; an empty one is the end. */
  read(): Promise<Answer> {
    return this.#alone(async () => {
      const reading = this.#reading;
      if (reading === undefined) throw refusal('no snapshot is open on this connection');
      const bytes = await reading.next();
      return { kind: 'snapshot', revision: reading.revision, bytes: bytes ?? EMPTY_BYTES };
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
