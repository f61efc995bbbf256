/** `keelson transfer-leadership`: prints the outcome of a transfer. */
import { CommandError } from '../../../base/failure';
import { transferLeadership, type TransferOptions } from '../../../runtime/admin/transfer';
import { print, printJson } from '../../output/print';

/** The flags of `keelson transfer-leadership`. */
export interface TransferFlags extends TransferOptions {
  readonly output: 'json' | 'text';
}

/** Prints the new leader; fails if it is not the requested one. */
export async function runTransfer(flags: TransferFlags): Promise<void> {
  const report = await transferLeadership(flags);
  const { from, to, term, isMoved, ms } = report;
  if (flags.output === 'json') printJson(report);
  else if (isMoved) print(`${to} leads now, after ${from}: term ${term}, ${ms} ms`);
  else print(`${to} leads already`);
  if (flags.to !== undefined && flags.to !== to) {
    throw new CommandError(`${to} was elected instead of ${flags.to}: try again.`);
  }
}
