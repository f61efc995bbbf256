/** The layout of `--help`. */
import { Help, type Command, type HelpConfiguration, type Option } from 'commander';

/** Commander aligns descriptions after the longest flag, and does not wrap narrow ones. */
const TERM_COLUMNS_MAX = 28;

/** One line per command, and descriptions that wrap. A long flag gets a line of its own. */
export const HELP_LAYOUT: HelpConfiguration = {
  subcommandTerm: (command) => command.name(),
  subcommandDescription: (command) => command.description().replace(/\n.*/s, ''),
  padWidth: (command, help) =>
    Math.min(TERM_COLUMNS_MAX, Help.prototype.padWidth.call(help, command, help)),
  formatItem: (term, width, description, help) => {
    const format = (shown: string): string =>
      Help.prototype.formatItem.call(help, shown, width, description, help);
    return help.displayWidth(term) > width ? `  ${term}\n${format('')}` : format(term);
  },
};

/** Adds options under headings of the help. `--help` and ungrouped options stay in "Options". */
export function addOptionGroups(
  command: Command,
  groups: Readonly<Record<string, readonly Option[]>>,
): void {
  for (const [heading, options] of Object.entries(groups)) {
    for (const option of options) command.addOption(option.helpGroup(`${heading}:`));
  }
}

/** Terms with their descriptions, aligned like the options above them. */
export function termList(descriptions: Readonly<Record<string, string>>): string {
  const width = Math.max(...Object.keys(descriptions).map((term) => term.length));
  return Object.entries(descriptions)
    .map(([term, description]) => `  ${term.padEnd(width)}  ${description}`)
    .join('\n');
}
