/**
 * The file `lineage`: the term starts that the member knows (R73), each in the slot of its term
 * (docs/internals/wal-format.md#the-lineage).
 *
 * It is overwritten in place. A slot lies within one sector and has its own checksum, so a torn
 * write leaves each slot old or new. A damaged slot proves nothing, and is no damage to the log.
 */
import { isOutOfDescriptors } from '../../base/descriptor-shares';
import { viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { hexIdFromBytes, writeHexId } from '../../base/encoding/hex-id';
import { readU64, writeU64 } from '../../base/encoding/safe-integer';
import { isNoSpace } from '../../base/no-space';
import type { Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import type { Index, Term } from '../core';
import { slotOf, type Lineage, type TermStart } from '../core/lineage';
import { readUnlessDamaged } from './synced-end';

const LINEAGE = 'lineage';
const SLOT_BYTES = 64;
const CRC_AT = 40;
const SHORTAGE_RETRY_MS = 1_000;

/** The log that a file belongs to. */
interface LogPlace {
  readonly disk: Disk;
  readonly directory: string;
  readonly logId: string;
}

/** The intact slots of this log. */
export async function readTermStarts({ disk, directory, logId }: LogPlace): Promise<TermStart[]> {
  const bytes = await readUnlessDamaged(disk, `${directory}/${LINEAGE}`);
  const starts: TermStart[] = [];
  for (let at = 0; at + SLOT_BYTES <= bytes.length; at += SLOT_BYTES) {
    const slot = bytes.subarray(at, at + SLOT_BYTES);
    const view = viewOf(slot);
    if (crc32(slot.subarray(0, CRC_AT)) !== view.getUint32(CRC_AT, true)) continue;
    if (hexIdFromBytes(slot, 0) !== logId) continue;
    starts.push({
      term: readU64(view, 8, true) as Term,
      index: readU64(view, 16, true) as Index,
      previousTerm: readU64(view, 24, true) as Term,
      id: hexIdFromBytes(slot, 32),
    });
  }
  return starts;
}

/** Keeps the file up to date with a {@link Lineage}. One save runs at a time. */
export class LineageFile {
  readonly #place: LogPlace;
  readonly #lineage: Lineage;
  readonly #clock: Clock;
  #savedRevision: number;
  #isNameDurable = false;
  #retryAtMs = -Infinity;

  /** `lineage` has what the file holds. */
  constructor(place: LogPlace, lineage: Lineage, clock: Clock) {
    this.#place = place;
    this.#lineage = lineage;
    this.#clock = clock;
    this.#savedRevision = lineage.revision;
  }

  get isDue(): boolean {
    if (this.#savedRevision === this.#lineage.revision) return false;
    return this.#clock.monotonicMs() >= this.#retryAtMs;
  }

  /** A shortage must not hold up the log (R67), so it only postpones the save. */
  async save(): Promise<void> {
    const { revision, known } = this.#lineage;
    try {
      await this.#write(encodeSlots(known, this.#place.logId));
      this.#savedRevision = revision;
    } catch (error) {
      if (!isNoSpace(error) && !isOutOfDescriptors(error)) throw error;
      this.#retryAtMs = this.#clock.monotonicMs() + SHORTAGE_RETRY_MS;
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    const { disk, directory } = this.#place;
    const file = await disk.open(`${directory}/${LINEAGE}`, { create: true, neverWaits: true });
    try {
      await file.writeAt(0, bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    if (!this.#isNameDurable) await disk.syncDirectory(directory);
    this.#isNameDurable = true;
  }
}

function encodeSlots(starts: readonly TermStart[], logId: string): Uint8Array {
  const slots = 1 + Math.max(0, ...starts.map(({ term }) => slotOf(term)));
  const bytes = new Uint8Array(slots * SLOT_BYTES);
  for (const { term, index, previousTerm, id } of starts) {
    const slot = bytes.subarray(slotOf(term) * SLOT_BYTES);
    const view = viewOf(slot);
    writeHexId(slot, 0, logId);
    writeU64(view, 8, term, true);
    writeU64(view, 16, index, true);
    writeU64(view, 24, previousTerm, true);
    writeHexId(slot, 32, id);
    view.setUint32(CRC_AT, crc32(slot.subarray(0, CRC_AT)), true);
  }
  return bytes;
}
