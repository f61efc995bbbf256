/**
 * A command tagged with the term that it was proposed in, its fence:
 *
 *   varint term ‖ command
 *
 * The command takes effect only if its entry has that same term. Every member sees both numbers and
 * decides alike (S2). So once a member has applied an entry of a later term, an earlier proposal
 * that it has not seen applied never will be: no earlier term follows in the log, and a copy still
 * in flight gets a later one. Such a proposal is safe to retry (S26), which is why a leader change
 * causes delay rather than errors.
 */
import { VarintReader, varintLength, writeVarint } from '../../base/encoding/varint';

/** The decoded header of an entry's data. */
export interface FencedProposal {
  readonly term: number;
  /** Where in the data the command begins. */
  readonly start: number;
}

/** Re-encodes a fenced command with `term` as its fence. */
export function withFence(data: Uint8Array, term: number): Uint8Array {
  return encodeFencedProposal(term, data.subarray(decodeFencedProposal(data).start));
}

/** Prefixes the command with its term to form an entry's data. */
export function encodeFencedProposal(term: number, command: Uint8Array): Uint8Array {
  const start = varintLength(term);
  const data = Buffer.allocUnsafe(start + command.length);
  writeVarint(data, 0, term);
  data.set(command, start);
  return data;
}

/** Reads the data of an entry; throws a `RangeError` if it holds no term. */
export function decodeFencedProposal(data: Uint8Array): FencedProposal {
  const reader = new VarintReader(data);
  const term = reader.next();
  return { term, start: reader.offset };
}
