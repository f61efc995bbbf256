/** The checks for commands whose last arguments are another program's command line. */
import type { Command } from 'commander';

const MISPLACED = 'error: put the options first, then --, then the command';

/** Without the separator, a flag that both programs have would silently go to keelson. */
export function requireOptionsFirst(command: Command, words: readonly string[]): void {
  if (process.argv.slice(-words.length).some((word, i) => word !== words[i])) {
    command.error(MISPLACED);
  }
}

/** `keelson run psql -h db` would print keelson's help and succeed. */
export function rejectHelpAfterCommand(command: Command): void {
  command.on('beforeHelp', () => {
    const firstFlag = command.args.findIndex((word) => word.startsWith('-'));
    if (firstFlag >= command.registeredArguments.length) command.error(MISPLACED);
  });
}
