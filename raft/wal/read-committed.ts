/**
 * Reads old entries back from their segments, for a lagging member (R113).
 *
 * A segment may hold entries that a later one has replaced, and sending those as committed would
 * make members diverge. So the segments are replayed, and an entry counts only once a seal's
 * commitIndex covers it, or the replay has reached an entry that is known to be committed.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Index, LogReader, Term } from '../core';
import { Replay } from './replay';
import {
  decodeSegmentHeader,
  scanSegment,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
} from './segment';
import { StableLog } from './stable-log';

/** The event loop gets a turn after this much is verified. */
const STEP_BYTES = 256 * 1024;

/** A segment's file, and its place in the log. */
export interface SegmentPlace {
  readonly name: string;
  readonly sequence: number;
  readonly nextIndex: number;
  /** The offset up to which it is valid; Infinity for the active one. */
  readonly end: number;
}

/** The log that {@link readCommitted} reads. */
export interface CommittedSource {
  /** Oldest first. */
  readonly segments: readonly SegmentPlace[];
  /** A committed entry, at which the reading ends at the latest. */
  readonly known: { readonly index: Index; readonly term: Term | undefined };
  readonly load: (sequence: number) => Promise<Uint8Array | undefined>;
  readonly logId: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * The committed entries of about one segment, from before `index` to after it. If an installed
 * snapshot has replaced those, the part begins after the snapshot instead. Throws at any damage.
 */
export async function readCommitted(index: Index, source: CommittedSource): Promise<LogReader> {
  const { segments, known, clock, signal } = source;
  // Search from the end: after a truncation (R22, R41), nextIndex is not monotonic.
  const first = segments.findLastIndex(({ nextIndex }) => nextIndex - 1 <= index);
  const wanted = Math.min(known.index, (segments[first + 1]?.nextIndex ?? Infinity) - 1);
  const log = new StableLog();
  const replay = new Replay(log);
  const committed = (): number =>
    log.termAt(known.index) === known.term
      ? known.index
      : Math.min(known.index, replay.hardState?.commitIndex ?? 0);
  let chain: number | undefined;
  for (const [count, place] of segments.slice(Math.max(0, first)).entries()) {
    const { bytes, header } = await loadSegment(place, chain, source);
    let from = SEGMENT_HEADER_BYTES;
    let { firstBatch } = header;
    chain = header.prevChain;
    while (from < place.end && committed() < wanted) {
      const limit = Math.min(place.end, from + STEP_BYTES);
      const here: SegmentHeader = { ...header, prevChain: chain, firstBatch };
      const scan = scanSegment(bytes, here, { from, limit, keepAbove: 0 });
      if (scan.batches.length === 0) throw new Error(`invalid record at ${from} of ${place.name}`);
      for (const batch of scan.batches) replay.apply(place.name, batch);
      [from, chain, firstBatch] = [scan.end, scan.chain, firstBatch + scan.batches.length];
      await delay(clock, 0, signal);
      signal.throwIfAborted();
    }
    if (committed() >= wanted || (count > 0 && committed() > index)) break;
  }
  log.truncateFrom((committed() + 1) as Index);
  if (index < log.lastIndex()) return log;
  throw new Error(`it ends before index ${index + 1}`);
}

/**
 * Loads and checks a segment. `chain` is the chain value after its predecessor, if that was read.
 */
async function loadSegment(
  { name, sequence }: SegmentPlace,
  chain: number | undefined,
  { load, logId }: CommittedSource,
): Promise<{ readonly bytes: Uint8Array; readonly header: SegmentHeader }> {
  const bytes = await load(sequence);
  if (bytes === undefined) throw new Error(`${name} is missing`);
  const header = decodeSegmentHeader(bytes);
  if (!('salt' in header) || header.logId !== logId || header.sequence !== sequence) {
    throw new Error(`invalid header of ${name}`);
  }
  if (header.prevChain !== (chain ?? header.prevChain)) throw new Error(`a gap before ${name}`);
  return { bytes, header };
}
