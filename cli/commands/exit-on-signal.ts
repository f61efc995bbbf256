/** A signal ends a process without its `exit` listeners, which remove temporary files. */
import { constants } from 'node:os';
import { dataPaths, holdsOneMember } from '../../setup/data-dir/data-directory';
import type { StoreOptions } from '../../setup/settings/options';

/** Turns the signals that stop a command into an exit. */
export function exitOnSignal(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
  }
}

/** For a command that reads the store, and so may copy a member's directory. */
export function removeCopyOnSignal({ dataDir }: StoreOptions): void {
  if (holdsOneMember(dataPaths(dataDir))) exitOnSignal();
}
