/** `keelson transfer-leadership`: prints the outcome of a transfer. */
import { CommandError } from '../../../base/failure';
import { transferLeadership, type TransferOptions } from '../../../admin/transfer';
import { print, printJson } from '../../output/print';

export interface TransferFlags extends TransferOptions {
  readonly output: 'json' | 'text';
}

/** Prints the new leader; fails if it is not the requested one. */
export async function runTransfer(flags: TransferFlags): Promise<void> {
  const report = await transferLeadership(flags);
  const { from, to, term, isMoved, ms } = report;
  if (flags.output === 'json') printJson(report);
  else if (isMoved) print(`Transferred leadership from ${from} to ${to}: term ${term}, ${ms} ms`);
  else print(`${to} is already the leader`);
  if (flags.to !== undefined && flags.to !== to) {
    throw new CommandError(`${to} was elected instead of ${flags.to}: try again.`);
  }
}
