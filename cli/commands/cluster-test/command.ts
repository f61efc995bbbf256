/** Flags and help of `keelson cluster-test`. */
import { Option, type Command } from 'commander';
import {
  commaList,
  decimalNumber,
  fileList,
  intervalFromMs,
  replicaCount,
  wholeNumber,
} from '../../flags/parsers';
import { addOptionGroups } from '../../output/help';
import { rejectHelpAfterCommand, requireOptionsFirst } from '../run/options-first';
import type { CampaignFlags } from './campaign';
import type { ClusterTestFlags } from './cluster-test';

const test = (): typeof import('./cluster-test') =>
  require('./cluster-test') as typeof import('./cluster-test');

/** The flags as they are parsed. Some have other defaults and meanings with a command. */
type Flags = Omit<ClusterTestFlags, 'minutes' | 'apiservers' | 'load'> & CampaignFlags;

const OWN_CLIENTS_ONLY = ['--workload', '--power-cuts', '--jobs', '--build'];

/** Adds `keelson cluster-test`. */
export function registerClusterTest(program: Command): void {
  const command = program
    .command('cluster-test')
    .description(
      'Test a cluster or your own program under faults.\n\n' +
        'With a command, runs copies of it under faults, and shrinks a failure to the few faults ' +
        "that cause it. Without one, runs keelson's own clients. That report lists each fault, " +
        'how long writes were unavailable, and any violated guarantee.',
    )
    .usage('[options] [-- COMMAND [ARGUMENT...]]')
    .argument('[command...]', 'the program under test and its arguments')
    .option(
      '--minutes <n>',
      'duration of the run (default: 10, or 2 with a command)',
      decimalNumber(0, 100_000),
    )
    .option('--seed <text>', 'seed that reproduces the faults and operations (default: random)')
    .option('--scenario <names>', 'comma-separated faults or fault groups to inject')
    .option('--replicas <n>', 'number of replicas: 1, 3, 5 or 7', replicaCount, 3)
    .option(
      '--apiservers <n>',
      'number of API servers (default: 2; with a command 0 or 1, by default 1)',
      wholeNumber(0, 16),
    )
    .option(
      '--load <percent or script>',
      'client load, relative to the default; with a command, a shell command that gives it work',
    )
    .addOption(
      new Option('--workload <name>', 'the clients: of all APIs, or of leases, TTLs and locks')
        .choices(['mixed', 'leases'])
        .default('mixed'),
    )
    .addOption(
      new Option('--profile <profile>', 'Raft timing profile (see `keelson replica`)')
        .choices(['up', 'default', 'fast'])
        .default('up'),
    )
    .option('--directory <dir>', 'directory for data and the report', 'keelson-cluster-test')
    .addOption(
      new Option('--power-cuts <n>', 'instead, cut the power of small clusters this many times')
        .argParser(wholeNumber(1, 10_000))
        .conflicts(['minutes', 'apiservers', 'load', 'workload', 'profile']),
    )
    .option('--jobs <n>', 'with --power-cuts: clusters at a time (default: 2)', wholeNumber(1, 16))
    .option('--build <dir>', 'with --power-cuts: folder of another keelson package to test')
    .addHelpText('after', () => `\n${test().describeCatalogue()}`)
    .action((words: string[], flags: Flags) =>
      words.length > 0 ? runWithCommand(command, words, flags) : runAlone(command, flags),
    );
  rejectHelpAfterCommand(command);
  addOptionGroups(command, { 'With a command': campaignOptions() });
}

function campaignOptions(): readonly Option[] {
  return [
    new Option('--check <script>', 'shell command that decides after each round of faults'),
    new Option('--setup <script>', 'shell command that runs before the copies start'),
    new Option('--copies <n>', 'how many copies run (default: 3)').argParser(wholeNumber(1, 32)),
    new Option('--manifests <path>', 'file or folder to install; repeatable').argParser(fileList),
    new Option(
      '--settle <time>',
      'how long a failing check is repeated, while the copies recover (default: 30s)',
    ).argParser((text) => intervalFromMs(text, 0)),
    new Option('--replay <faults>', 'inject just these faults, as a failed run prints them')
      .argParser(commaList)
      .conflicts(['scenario', 'minutes']),
    new Option('--shrink-minutes <n>', 'time for shrinking a failure (default: 5)').argParser(
      decimalNumber(0, 100_000),
    ),
    new Option('--allow-findings <kinds>', 'kinds of findings that are no failure').argParser(
      commaList,
    ),
    new Option('--no-tls', 'serve the store to the commands without TLS'),
  ];
}

function runWithCommand(command: Command, words: readonly string[], flags: Flags): Promise<void> {
  requireOptionsFirst(command, words);
  rejectFlags(command, OWN_CLIENTS_ONLY, 'cannot be used with a command');
  return (require('./campaign') as typeof import('./campaign')).runCampaignCommand(words, flags);
}

function runAlone(command: Command, given: Flags): Promise<void> {
  const ofCampaigns = campaignOptions().map(({ long = '' }) => long);
  rejectFlags(command, ofCampaigns, 'requires a command after --');
  const { minutes = 10, apiservers = 2, load = '100' } = given;
  if (minutes < 0.5) command.error('error: without a command, --minutes must be at least 0.5');
  if (apiservers < 1) command.error('error: without a command, --apiservers must be at least 1');
  if (!/^([1-9]\d{0,2}|1000)$/.test(load)) {
    command.error('error: without a command, --load must be a percentage from 1 to 1000');
  }
  const flags = { ...given, minutes, apiservers, load: Number(load) };
  if (flags.powerCuts === undefined) return test().runClusterTestCommand(flags);
  const isSized = command.getOptionValueSource('replicas') !== 'default';
  return test().runPowerCutsCommand(flags, flags.powerCuts, isSized ? [flags.replicas] : [3, 1]);
}

function rejectFlags(command: Command, names: readonly string[], why: string): void {
  for (const option of command.options) {
    const isGiven = command.getOptionValueSource(option.attributeName()) === 'cli';
    const { long = '' } = option;
    if (isGiven && names.includes(long)) command.error(`error: option '${long}' ${why}`);
  }
}
