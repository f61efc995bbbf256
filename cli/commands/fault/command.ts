/** `keelson fault …`: its commands, flags and help. */
import { InvalidArgumentError, type Command } from 'commander';
import type { FaultSpec } from '../../../apiserver/control';
import { addControlCommand } from '../../flags/control-flags';
import { commaList, wholeNumber } from '../../flags/parsers';
import { termList } from '../../output/help';
import type { ControlFlags } from '../control-output';

/** What each action does, for the help and the reference. */
export const FAULT_EFFECTS: Readonly<Record<FaultSpec['action'], string>> = {
  error: 'respond with --code instead of serving the request',
  delay: 'serve the request after --ms',
  'connection-reset': 'reset the TCP connection',
  'commit-then-timeout': 'commit a write, then respond with 504',
  'commit-then-hold': 'commit a write, then hold its response',
  conflict: 'write the object first, so that a conditional write gets 409',
  hold: 'hold the request until `keelson fault release`',
  'watch-close': 'end watches cleanly',
  'watch-expire': 'end watches with 410',
  'watch-silence': 'withhold events, for --ms or until the fault is removed',
  'watch-lag': 'deliver each event --ms late',
  'stale-read': 'serve old state to reads that allow it',
  compact: 'drop all history now',
  unreachable: 'reset all requests and watches for --ms',
  chaos: 'a seeded mix of what a real cluster may do',
};

const ACTIONS_HELP = `
Actions:
${termList(FAULT_EFFECTS)}

Examples:
  keelson fault add error --code 503 --verb get --resource configmaps --times 1
  keelson fault add chaos --seed 7 --user-agent my-operator
  ID=$(keelson fault add hold --verb create --times 1)
  keelson fault wait $ID && keelson fault release $ID`;

const count = wholeNumber(0, 2 ** 31 - 1);

function probability(text: string): number {
  if (/^\d*\.?\d+$/.test(text) && Number(text) <= 1) return Number(text);
  throw new InvalidArgumentError('Must be a number from 0 to 1.');
}

/** Adds the commands. */
export function registerFault(program: Command): void {
  const fault = program
    .command('fault')
    .description(
      'Inject faults into API requests and watches.\n\n' +
        'Needs a server started with --memory or --enable-faults, and cluster-admin.',
    );
  const commands = (): typeof import('./fault') => require('./fault') as typeof import('./fault');
  const add = (name: string, description: string): Command =>
    addControlCommand(fault, name, description);
  withFaultFlags(add('add', 'Add a fault and print its ID.'))
    .argument('<action>', 'one of the actions below')
    .addHelpText('after', ACTIONS_HELP)
    .action(async (action: string, flags: ControlFlags) => commands().runFaultAdd(action, flags));
  add('list', 'List the faults and how often each has fired.').action(async (flags: ControlFlags) =>
    commands().runFaultList(flags),
  );
  add('wait', 'Wait until a fault has fired.')
    .argument('<id>', 'fault ID', count)
    .option('--fired <n>', 'until it has fired this many times (default: 1)', count)
    .option('--held <n>', 'until it holds this many requests', count)
    .option('--timeout-ms <ms>', 'fail after this long', count, 30_000)
    .action(async (id: number, flags: ControlFlags) => commands().runFaultWait(id, flags));
  add('release', 'Let the requests that a fault holds proceed.')
    .argument('<id>', 'fault ID', count)
    .action(async (id: number, flags: ControlFlags) => commands().runFaultRelease(id, flags));
  add('remove', 'Remove a fault.')
    .argument('<id>', 'fault ID', count)
    .action(async (id: number, flags: ControlFlags) => commands().runFaultRemove(id, flags));
  add('clear', 'Remove all faults.').action(async (flags: ControlFlags) =>
    commands().runFaultClear(flags),
  );
}

function withFaultFlags(command: Command): Command {
  return command
    .optionsGroup('Requests to match (comma-separated; default: all):')
    .option('--verb <verbs>', 'get, list, watch, create, update, patch, delete, ...', commaList)
    .option('--resource <resources>', 'such as configmaps or deployments.apps/status', commaList)
    .option('-n, --namespace <names>', 'exact, or a prefix followed by *', commaList)
    .option('--name <names>', 'exact, or a prefix followed by *', commaList)
    .option('--user <names>', 'exact, or a prefix followed by *', commaList)
    .option('--user-agent <texts>', 'a substring of the User-Agent header', commaList)
    .optionsGroup('When to fire:')
    .option('--changes [fields]', 'on writes that change their object, or these fields', commaList)
    .option('--times <n>', 'at most this many times', count)
    .option('--after <n>', 'after this many matching requests have passed', count)
    .option('--probability <p>', 'with this probability, from 0 to 1', probability)
    .option('--seed <seed>', 'seed of the random draws (default: 0)')
    .optionsGroup('Options of actions:')
    .option('--code <status>', 'error: the HTTP status', wholeNumber(400, 599))
    .option('--reason <reason>', 'error: the Status reason (default: by code)')
    .option('--message <text>', 'error: the Status message')
    .option('--retry-after-seconds <n>', 'error: Retry-After (default: 1 for 429)', count)
    .option('--ms <ms>', 'delay, unreachable, watch-*: the duration', count)
    .option('--jitter-ms <ms>', 'add a random amount of up to this to --ms', count)
    .option('--revisions <n>', 'stale-read: how far behind (default: frozen from now)', count)
    .optionsGroup('Options:');
}
