/** A store command as the data of an entry; see `raft/service/fenced-proposal.ts`. */
import { varintLength, writeVarint } from '../../../base/encoding/varint';
import {
  encodeCommandPooled,
  type CommandBody,
  type CommandOrigin,
  type RequestId,
} from '../../command';

/** The data of an entry, from a command that has no bytes yet: written once, allocated once. */
export function encodeFencedCommand(
  term: number,
  requestId: RequestId,
  body: CommandBody,
  origin?: CommandOrigin,
): Uint8Array {
  // Entries of about the same age share memory, and leave the log together.
  const data = encodeCommandPooled(varintLength(term), requestId, body, origin);
  writeVarint(data, 0, term);
  return data;
}
