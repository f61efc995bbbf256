/**
 * Classifies the bytes after the last complete batch of the last segment (R63), to distinguish data
 * that was never acknowledged from data that may have been:
 *
 *   all zero ............................... end        nothing was written
 *   a possible header of a later batch ..... rot        batch N was synced: never cut
 *   a sector that must be written is zero .. torn       the sync of batch N never returned: cut
 *   otherwise .............................. suspect    may be an acknowledged batch: never cut
 *
 * This relies on two facts: a batch is written only after the previous sync has returned, and an
 * acknowledged last batch contains no all-zero sector (record.ts and log-writer.ts see to that).
 */
import { viewOf } from '../../base/encoding/bytes';
import {
  alignSector,
  hasZeroField,
  isZero,
  readHeader,
  readPayload,
  RECORD_HEADER_BYTES,
  RECORD_TYPE,
  recordBytes,
  SECTOR_BYTES,
  type RecordHeader,
} from './record';
import type { HardState } from '../core';
import { newerHardState } from './hard-state';
import { decodeHardState, decodeSeal } from './payload';
import type { SegmentHeader, SegmentScan } from './segment';

/** What is at the end of the last segment. */
export type TailVerdict =
  | { readonly kind: 'end'; readonly highestBatch: number }
  /** The bytes up to `to` belong to a batch that was never acknowledged. */
  | {
      readonly kind: 'torn';
      readonly to: number;
      readonly highestBatch: number;
      /** The term and vote, if they are still readable in it. */
      readonly hardState: HardState | undefined;
    }
  | { readonly kind: 'suspect'; readonly at: number }
  /** `laterAt` is the offset of a record of a later batch. */
  | { readonly kind: 'rot'; readonly at: number; readonly laterAt: number };

/** Classifies the bytes after the last complete batch. */
export function judgeTail(
  bytes: Uint8Array,
  header: SegmentHeader,
  scan: SegmentScan,
): TailVerdict {
  const { badAt, end } = scan;
  const batch = header.firstBatch + scan.batches.length;
  if (badAt === undefined) return { kind: 'end', highestBatch: batch - 1 };
  const view = viewOf(bytes);
  const lastNonZero = findLastNonZero(bytes, end);
  for (let at = badAt; at <= lastNonZero; at += 8) {
    const found = readHeader(bytes, view, at, header.salt);
    if (found !== undefined && isOfLaterBatch(bytes, at, found, { batch, from: end })) {
      return { kind: 'rot', at: badAt, laterAt: at };
    }
  }
  const bad = readHeader(bytes, view, badAt, header.salt);
  const coveredEnd = Math.max(
    lastNonZero + 1,
    badAt + RECORD_HEADER_BYTES,
    bad === undefined ? 0 : badAt + recordBytes(bad.payloadLength),
  );
  for (let sector = end; sector < alignSector(coveredEnd); sector += SECTOR_BYTES) {
    if (isZero(bytes, sector, Math.min(sector + SECTOR_BYTES, bytes.length))) {
      const to = Math.min(alignSector(coveredEnd), bytes.length);
      const hardState = findHardState(bytes, { from: end, to, salt: header.salt, batch });
      return { kind: 'torn', to, highestBatch: batch, hardState };
    }
  }
  return { kind: 'suspect', at: badAt };
}

/**
 * Whether a header proves that a later batch than the one at `from` was written. Its checksum alone
 * does not: the values in a torn batch can match one by chance. A header that can be real counts
 * even without its payload, because cutting the log there could lose an acknowledged batch.
 */
function isOfLaterBatch(
  bytes: Uint8Array,
  at: number,
  header: RecordHeader,
  bad: { readonly batch: number; readonly from: number },
): boolean {
  // Each batch takes at least one sector.
  const batchMax = bad.batch + Math.floor((at - bad.from) / SECTOR_BYTES);
  return header.batch > bad.batch && header.batch <= batchMax && hasZeroField(bytes, at);
}

/**
 * Recovers the vote from a torn batch. Remembering a vote that was never sent is harmless, and a
 * bad block that reads as zeros must not erase one that was. A batch's hard state and seal are in
 * different blocks, so one of them survives (R65).
 */
function findHardState(
  bytes: Uint8Array,
  tail: { readonly from: number; readonly to: number; readonly salt: number; batch: number },
): HardState | undefined {
  const view = viewOf(bytes);
  let newest: HardState | undefined;
  for (let at = tail.from; at < tail.to; at += 8) {
    const found = readHeader(bytes, view, at, tail.salt);
    if (found?.batch !== tail.batch) continue;
    const payload = readPayload(bytes, at, found, true);
    if (payload === undefined) continue;
    let hardState: HardState | undefined;
    if (found.type === RECORD_TYPE.hardState) hardState = decodeHardState(payload);
    if (found.type === RECORD_TYPE.seal) hardState = decodeSeal(payload).hardState;
    if (hardState !== undefined) newest = newerHardState(newest ?? hardState, hardState);
  }
  return newest;
}

function findLastNonZero(bytes: Uint8Array, from: number): number {
  let end = bytes.length;
  const step = 65_536;
  while (end - step > from && isZero(bytes, end - step, end)) end -= step;
  let at = end - 1;
  while (at >= from && bytes[at] === 0) at -= 1;
  return at;
}
