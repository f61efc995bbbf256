/** The page of the command line, from the definitions that `--help` shows. */
import type { Command, Option } from 'commander';
import { ETCD_HELP } from '../../cli/commands/etcd/etcd';
import { USAGE as KIND_HELP } from '../../cli/commands/kind/command-line';
import { controlOptions } from '../../cli/flags/control-flags';
import { outputOption, storeOptions, storeUserOptions } from '../../cli/flags/flags';
import { code, fromHelp, page, preformatted, table } from './markdown';

/** Flags that many commands take, and that the page lists once. */
function sharedFlags(): Readonly<Record<string, readonly Option[]>> {
  return {
    'Flags that select a store': storeOptions(),
    'Flags that log in to a store': storeUserOptions().slice(storeOptions().length),
    'Flags that select an API server': controlOptions(),
    'Flag for JSON output': [outputOption()],
  };
}

/** The command lines that commander does not parse, and the guides that explain their flags. */
const FOREIGN: Readonly<Record<string, { readonly help: string; readonly guide: string }>> = {
  etcd: { help: ETCD_HELP, guide: '../store/leaving-etcd.md#settings' },
  kind: { help: KIND_HELP, guide: '../kubernetes/kind.md#options' },
};

const LIST = new Intl.ListFormat('en-GB');

/** The command whose section has a flag or a whole group of flags, by their table. */
type Listed = Map<string, string>;

/** Every visible command, with its arguments and flags. */
export function commandsPage(program: Command): string {
  const commands = subcommandsOf(program);
  const listed: Listed = new Map();
  return page('Commands', [
    '`keelson COMMAND --help` prints all flags of one command, and `keelson --version` prints ' +
      'the version. [The index](../reference.md#commands) names the guide for each command.',
    ...[...Map.groupBy(commands, (each) => each.helpGroup())].flatMap(([heading, group]) => [
      `**${heading}**`,
      commandTable(group),
    ]),
    ...commands.flatMap((command) => commandBlocks(command, '##', listed)),
    ...Object.entries(sharedFlags()).flatMap(([heading, options]) => [
      `## ${heading}`,
      flagTable(program, options),
    ]),
  ]);
}

function commandBlocks(command: Command, level: string, listed: Listed): string[] {
  const help = command.createHelp();
  const paragraphs = command.description().split('\n\n');
  const described = help.visibleArguments(command);
  const subcommands = subcommandsOf(command);
  const foreign = FOREIGN[command.name()];
  return [
    `${level} ${titleOf(command)}`,
    code(help.commandUsage(command)),
    ...paragraphs.map((text) => (text.startsWith(' ') ? preformatted(text) : fromHelp(text))),
    commandTable(subcommands),
    table(
      ['argument', 'description'],
      described.map((each) => [code(each.name()), fromHelp(help.argumentDescription(each))]),
    ),
    ...flagBlocks(command, listed),
    foreign === undefined ? '' : `[The guide](${foreign.guide}) shows how to use it.`,
    preformatted(foreign?.help ?? closingHelp(command)),
    ...subcommands.flatMap((each) => commandBlocks(each, `${level}#`, listed)),
  ];
}

function flagBlocks(command: Command, listed: Listed): string[] {
  const textOf = (option: Option): string => flagTable(command, [option]);
  const options = command.options.filter(({ hidden }) => !hidden);
  const texts = options.map(textOf);
  const shared = Object.entries(sharedFlags()).filter(([, set]) =>
    set.every((option) => texts.includes(textOf(option))),
  );
  const elsewhere = shared.flatMap(([, set]) => set.map(textOf));
  const own = options.filter((option) => !elsewhere.includes(textOf(option)));
  const groups = Map.groupBy(own, ({ helpGroupHeading = 'Options:' }) => helpGroupHeading);
  const links = shared.map(([heading]) => `the ${linkTo(heading, heading.replace('F', 'f'))}`);
  return [
    ...[...groups].flatMap(([heading, group]) =>
      groupBlocks(command, groups.size === 1 ? '' : `**${fromHelp(heading)}**`, group, listed),
    ),
    links.length === 0 ? '' : `It takes ${LIST.format(links)}.`,
  ];
}

/** Flags that an earlier command has listed become a link. A single one is quicker to read here. */
function groupBlocks(command: Command, label: string, group: Option[], listed: Listed): string[] {
  const textOf = (option: Option): string => flagTable(command, [option]);
  const whole = label !== '' && group.length > 1 && listed.get(flagTable(command, group));
  if (typeof whole === 'string') return [`${label} as for ${linkTo(whole)}.`];
  const repeated = [...Map.groupBy(group, (option) => listed.get(textOf(option)) ?? '')].filter(
    ([title, options]) => title !== '' && options.length > 1,
  );
  const own = group.filter((option) => !repeated.some(([, options]) => options.includes(option)));
  for (const text of [flagTable(command, own), ...own.map(textOf)]) {
    if (!listed.has(text)) listed.set(text, titleOf(command));
  }
  const sentences = repeated.map(([title, options]) => {
    const names = options.map(({ long, flags }) => code(long ?? flags));
    return `${LIST.format(names)} are as for ${linkTo(title)}.`;
  });
  return [label, flagTable(command, own), sentences.join(' ')];
}

function flagTable(command: Command, options: readonly Option[]): string {
  const help = command.createHelp();
  return table(
    ['flag', 'description'],
    options.map((option) => [
      code(option.flags),
      fromHelp(help.optionDescription(option)) + (option.mandatory ? ' (required)' : ''),
    ]),
  );
}

function commandTable(commands: readonly Command[]): string {
  return table(
    ['command', 'purpose'],
    commands.map((each) => [
      linkTo(titleOf(each), code(each.name())),
      fromHelp(each.createHelp().subcommandDescription(each)),
    ]),
  );
}

/** What `addHelpText` appends, which commander only prints. */
function closingHelp(command: Command): string {
  let printed = '';
  command.configureOutput({ writeOut: (text) => (printed += text), getOutHasColors: () => false });
  command.outputHelp();
  return printed.slice(command.helpInformation().length);
}

function subcommandsOf(command: Command): Command[] {
  const visible = command.createHelp().visibleCommands(command);
  return visible.filter((each) => each.name() !== 'help');
}

function titleOf(command: Command): string {
  return command.parent === null ? command.name() : `${titleOf(command.parent)} ${command.name()}`;
}

function linkTo(heading: string, text = code(heading)): string {
  return `[${text}](#${heading.toLowerCase().replaceAll(' ', '-')})`;
}
