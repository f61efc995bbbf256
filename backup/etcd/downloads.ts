/** Produces the files that a member sends to `etcdctl snapshot save`. */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { lineageOfReading } from '../file/lineage';
import { loggedProgress, type OnProgress } from '../file/progress';
import { storeError } from '../../store/errors';
import { GrpcError } from '../../store/etcd/grpc';
import type { SnapshotDownload, SnapshotPiece } from '../../store/etcd/served-member';
import { READING_LIMITS } from '../../store/replica/snapshots/snapshot-readings';
import type { SnapshotReading } from '../../store/wire';
import { encodeEtcdFile } from './etcd-file';
import { NoScratchSpace, Spool, type ScratchDisk } from './spool';

const NO_SPACE_REMEDY =
  "Free space on the member's disk, or use keelson snapshot save, which needs none there.";

/** gRPC shows a client's progress only once its buffer of up to 1.5 MiB has drained. */
const STALLED_MS = 5 * 60_000;

export interface DownloadParts {
  readonly disk: ScratchDisk;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A download holds a temporary file after its reading has ended, so it has limits too. */
export class Downloads {
  readonly #parts: DownloadParts;
  readonly #spools = new Set<Spool>();

  constructor(parts: DownloadParts) {
    this.#parts = parts;
  }

  /** Always in etcd's format: etcdctl would report any other file as a successful backup. */
  async *file(download: SnapshotDownload): AsyncGenerator<SnapshotPiece> {
    const { logger } = this.#parts;
    try {
      yield* this.#etcdFile(download);
    } catch (error) {
      if (!(error instanceof NoScratchSpace)) throw error;
      const message = `${error.message} ${NO_SPACE_REMEDY}`;
      logger.warn(message);
      throw new GrpcError('failedPrecondition', message);
    }
  }

  async *#etcdFile({ open, signal }: SnapshotDownload): AsyncGenerator<SnapshotPiece> {
    const { disk, clock, logger } = this.#parts;
    const onProgress = loggedProgress(clock, (line) => logger.info(line));
    const { readingsMax, pieceBytes } = READING_LIMITS;
    if (this.#spools.size >= readingsMax) {
      throw storeError('STORE_OVERLOADED', 'Too many concurrent snapshot downloads');
    }
    const spool = new Spool(disk);
    this.#spools.add(spool);
    let reading: SnapshotReading | undefined;
    let cancelTimeout: Cancel | undefined;
    try {
      reading = await open();
      const head = {
        madeMs: clock.wallMs(),
        header: reading.header,
        lineage: lineageOfReading(reading),
      };
      const file = await encodeEtcdFile(head, piecesOf(reading, signal, onProgress), spool);
      let remainingBytes = file.bytes;
      for await (const piece of file.pieces) {
        for (let at = 0; at < piece.length; at += pieceBytes) {
          const blob = piece.subarray(at, at + pieceBytes);
          remainingBytes -= blob.length;
          onProgress('sending a snapshot', file.bytes - remainingBytes);
          cancelTimeout = clock.after(STALLED_MS, () => void this.#release(spool));
          yield { blob, remainingBytes };
          cancelTimeout();
          if (remainingBytes === 0 || this.#spools.has(spool)) continue;
          throw storeError('STORE_STOPPED', 'Snapshot download aborted: the client was idle');
        }
      }
    } finally {
      cancelTimeout?.();
      reading?.close();
      await this.#release(spool);
    }
  }

  async #release(spool: Spool): Promise<void> {
    this.#spools.delete(spool);
    // The file's content is no longer needed, so a failure loses nothing.
    await spool.close().catch(() => undefined);
  }
}

/** The engine's threads read the next piece while the caller works on this one. */
async function* piecesOf(
  reading: SnapshotReading,
  signal: AbortSignal,
  onProgress: OnProgress,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for (let piece = await reading.next(); piece !== undefined;) {
    signal.throwIfAborted();
    onProgress('reading a snapshot', (bytes += piece.length));
    const next = reading.next();
    // A caller that fails on this piece never asks for the next.
    next.catch(() => undefined);
    yield piece;
    piece = await next;
  }
}
