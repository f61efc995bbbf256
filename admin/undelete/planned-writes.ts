/**
 * Keeps the writes of a plan, which may be larger than memory, and orders them.
 *
 *   entry   f64 expected modRevision · lease id (8) · f64 aliveAt · u32 keyLength · key · value
 */
import { setImmediate } from 'node:timers/promises';
import type { Revision } from '../../store';
import type { SpillFile } from '../../base/node/disk/spill-file';
import type { Write } from './judge';

const HEAD_BYTES = 28;
/** What is read in one turn of the event loop, which also serves the connections. */
const TURN_WRITES = 1_000;

/** Memory holds only each write's rank and place. */
export class PlannedWrites {
  readonly #file: SpillFile;
  readonly #places: { readonly rank: number; readonly offset: number; readonly bytes: number }[] =
    [];

  constructor(file: SpillFile) {
    this.#file = file;
  }

  add(write: Write, rank: number): void {
    const entry = encode(write);
    this.#places.push({ rank, offset: this.#file.append(entry), bytes: entry.length });
  }

  /** By rank, and within a rank as they were added. */
  async *inOrder(): AsyncGenerator<Write> {
    const places = this.#places.sort((a, b) => a.rank - b.rank);
    for (const [index, { offset, bytes }] of places.entries()) {
      if (index % TURN_WRITES === TURN_WRITES - 1) await setImmediate();
      const entry = this.#file.read(offset, bytes);
      yield decode(Buffer.from(entry.buffer, entry.byteOffset, bytes));
    }
  }
}

function encode(write: Write): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head.writeDoubleBE(write.modRevision);
  head.write(write.leaseId, 8, 'hex');
  head.writeDoubleBE(write.aliveAt, 16);
  head.writeUInt32BE(write.key.length, 24);
  return Buffer.concat([head, write.key, write.value]);
}

function decode(entry: Buffer): Write {
  const keyEnd = HEAD_BYTES + entry.readUInt32BE(24);
  return {
    modRevision: entry.readDoubleBE() as Revision,
    leaseId: entry.toString('hex', 8, 16),
    aliveAt: entry.readDoubleBE(16),
    key: entry.subarray(HEAD_BYTES, keyEnd),
    value: entry.subarray(keyEnd),
  };
}
