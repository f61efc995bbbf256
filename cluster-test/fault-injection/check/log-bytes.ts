/**
 * An independent parser of WAL batches, based only on docs/internals/wal-format.md. It lets an
 * observer determine what is durable without relying on the code under test.
 */

/** One record of a batch. */
export interface SeenRecord {
  readonly type: number;
  /** For an entry: 0 is normal, 1 is a configuration change. */
  readonly kind: number;
  readonly index: number;
  readonly term: number;
  readonly crc: number;
  /** Payload length in bytes. */
  readonly length: number;
  readonly payload: Uint8Array;
}

/** The seal record that ends a batch. */
export interface SeenSeal {
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly term: number;
  /** Sixteen hex digits; undefined for none. */
  readonly vote: string | undefined;
  readonly commitIndex: number;
}

/** Record types. */
export const ENTRY = 1;
export const SNAPSHOT_MARK = 3;
export const TRUNCATE = 4;
export const SEAL = 5;

const HEADER_BYTES = 48;
const MASKED = 2;

/** All records of one batch, in order. */
export function readBatch(bytes: Uint8Array): SeenRecord[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const records: SeenRecord[] = [];
  let at = 0;
  while (at + HEADER_BYTES <= bytes.length && bytes[at] !== 0) {
    const length = view.getUint32(at + 4, true);
    const type = bytes[at] ?? 0;
    const isMasked = ((bytes[at + 1] ?? 0) & MASKED) !== 0;
    const start = at + HEADER_BYTES;
    // An entry's data is not needed: its checksum identifies it.
    const payload = type === ENTRY ? new Uint8Array(0) : bytes.slice(start, start + length);
    records.push({
      type,
      kind: view.getUint16(at + 2, true),
      index: u64(view, at + 8),
      term: u64(view, at + 16),
      crc: view.getUint32(at + 36, true),
      length,
      payload: isMasked ? payload.map((byte) => byte ^ 0xa5) : payload,
    });
    at = start + Math.ceil(length / 8) * 8;
  }
  return records;
}

/** Decodes the payload of a seal record. */
export function readSeal({ payload }: SeenRecord): SeenSeal {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  const vote = Buffer.from(payload.subarray(48, 56)).toString('hex');
  return {
    lastIndex: u64(view, 24),
    lastTerm: u64(view, 32),
    term: u64(view, 40),
    vote: /^0+$/.test(vote) ? undefined : vote,
    commitIndex: u64(view, 56),
  };
}

/** Whether a snapshot mark records an installed snapshot, rather than only a log position. */
export function isInstalled({ payload }: SeenRecord): boolean {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  return payload.length > 8 && view.getUint32(4, true) > 0;
}

function u64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 0x1_0000_0000;
}
