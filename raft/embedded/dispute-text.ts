/** Tells the operator on which command the members disagree. */
import { inspect } from 'node:util';
import type { Index, LogReader } from '../core';
import { raftError, type RaftError } from '../errors';
import type { MemberTable } from '../service';
import type { Dispute } from './agreement';
import { decodeEntry } from './entry-codec';
import { decodeValue } from './value-codec';

const COMMAND_CHARS_MAX = 200;

/** Completes a sentence, such as "apply threw here but not on a, b, for the command at index 7". */
export function describeDispute(dispute: Dispute, { members }: MemberTable): string {
  const others = dispute.others.map((id) => members.get(id)?.name ?? id).join(', ');
  const where = dispute.hasThrownHere ? `here but not on ${others}` : `on ${others} but not here`;
  return `apply threw ${where}, for the command at index ${dispute.index}`;
}

/** The error with which a member stops. `snapshotIndex` is that of its snapshot file. */
export function divergedError(
  dispute: Dispute,
  { table, log, snapshotIndex }: { table: MemberTable; log: LogReader; snapshotIndex: number },
): RaftError {
  const { index } = dispute;
  const remedy =
    index > snapshotIndex
      ? 'Restart it with a program that treats the command as the majority does'
      : 'Its snapshot includes that command, so remove it and add a member with a new id';
  return raftError(
    'RAFT_DIVERGED',
    `This member stopped because no majority has its state: ${describeDispute(dispute, table)}` +
      `${showCommand(log, index as Index)}. ${remedy}`,
    { details: { index } },
  );
}

function showCommand(log: LogReader, index: Index): string {
  if (index < log.firstIndex() || index > log.lastIndex()) return '';
  const [entry] = log.entries(index, (index + 1) as Index, 0);
  if (entry?.kind !== 'normal' || entry.data.length === 0) return '';
  const command = decodeValue(decodeEntry(entry.data).value);
  return `, ${inspect(command, { breakLength: Infinity }).slice(0, COMMAND_CHARS_MAX)}`;
}
