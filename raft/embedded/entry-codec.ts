/**
 * A proposal as the data of an entry:
 *
 *   varint term (the fence) | proposer's id, 8 bytes | varint incarnation | varint counter
 *   | varint kind | value (value-codec.ts)
 */
import { concatBytes } from '../../base/encoding/bytes';
import { hexIdFromBytes, hexIdToBytes } from '../../base/encoding/hex-id';
import { varintLength, VarintReader, writeVarint } from '../../base/encoding/varint';
import { decodeFencedProposal, encodeFencedProposal } from '../service';

/** A command of the program, or a record for the member table. Stored by position. */
const KINDS = ['command', 'logId'] as const;

/** The largest encoded value. With its header, an entry has at most 2 MiB. */
export const VALUE_BYTES_MAX: number = 2 * 1024 * 1024 - 64;

/** The content of a normal entry. */
export interface ProposalEntry {
  readonly fence: number;
  readonly memberId: string;
  readonly incarnation: number;
  readonly counter: number;
  readonly kind: (typeof KINDS)[number];
  readonly value: Uint8Array;
}

/** Returns the data of the entry. */
export function encodeEntry(entry: ProposalEntry): Uint8Array {
  const numbers = [entry.incarnation, entry.counter, KINDS.indexOf(entry.kind)].map(varint);
  const command = concatBytes(hexIdToBytes(entry.memberId), ...numbers, entry.value);
  return encodeFencedProposal(entry.fence, command);
}

/** Throws a `RangeError` for malformed data. The value is a view on `data`. */
export function decodeEntry(data: Uint8Array): ProposalEntry {
  const { term: fence, start } = decodeFencedProposal(data);
  const memberId = hexIdFromBytes(data, start);
  const reader = new VarintReader(data, start + 8);
  const incarnation = reader.next();
  const counter = reader.next();
  const kind = KINDS[reader.next()];
  if (kind === undefined) throw new RangeError('Unknown kind of log entry: upgrade keelson');
  return { fence, memberId, incarnation, counter, kind, value: data.subarray(reader.offset) };
}

function varint(value: number): Uint8Array {
  const bytes = new Uint8Array(varintLength(value));
  writeVarint(bytes, 0, value);
  return bytes;
}
