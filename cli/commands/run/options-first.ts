/** The check for commands whose last arguments are another program's command line. */
import type { Command } from 'commander';

/** Without the separator, a flag that both programs have would silently go to keelson. */
export function requireOptionsFirst(command: Command, words: readonly string[]): void {
  if (process.argv.slice(-words.length).some((word, i) => word !== words[i])) {
    command.error('error: put the options first, then --, then the command');
  }
}
