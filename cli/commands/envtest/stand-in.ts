/** The command-line behaviour that both stand-ins share. */
import { CommandError } from '../../../base/failure';
import { packageVersion } from '../../../base/node/package-info';
import { printError, printErrorLines, printLines } from '../../output/print';
import { helpText, type FlagTable } from '../../flags/go/flag-table';
import { GoFlags, UsageError } from '../../flags/go/go-flags';

/** Returns the flags to run with, or undefined after help, the version or a usage error. */
export function readFlags(
  table: FlagTable,
  args: readonly string[],
  version: () => string,
): GoFlags | undefined {
  const flags = parseOrReport(table, args);
  if (flags === undefined) return undefined;
  if (flags.bool('help') === true) printLines(helpText(table));
  else if (flags.bool('version') === true) printLines(version());
  else return checked(table, flags);
  return undefined;
}

/** Writes a warning to stderr. */
export function warn(message: string): void {
  printError(`keelson: warning: ${message}`);
}

function parseOrReport(table: FlagTable, args: readonly string[]): GoFlags | undefined {
  try {
    return new GoFlags(table, args);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const isPflag = table.syntax === 'pflag';
    printErrorLines(`${isPflag ? 'Error: ' : ''}${error.message}`);
    process.exitCode = isPflag ? 1 : 2;
    return undefined;
  }
}

function checked({ program, reasons }: FlagTable, flags: GoFlags): GoFlags {
  const rejected = flags.unmet('rejected');
  if (rejected.length > 0) {
    throw new CommandError(
      `The ${program} stand-in of keelson ${packageVersion()} cannot honour ` +
        `${rejected.join(', ')}, and ignoring that would weaken security. See ${program} --help.`,
    );
  }
  const ignored = flags.unmet('ignored').map((flag) => {
    const reason = reasons?.[flag.slice(2)];
    return reason === undefined ? flag : `${flag} (${reason})`;
  });
  if (ignored.length > 0) warn(`${program} flags without effect: ${ignored.join(', ')}`);
  return flags;
}
