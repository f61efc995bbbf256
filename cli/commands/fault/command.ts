/** `keelson fault …`: its commands, flags and help. */
import { InvalidArgumentError, type Command } from 'commander';
import type { FaultSpec } from '../../../apiserver/control';
import type { StoreFaultSpec } from '../../../store/faults/contract';
import { addControlCommand } from '../../flags/control-flags';
import { commaList, wholeNumber } from '../../flags/parsers';
import { termList } from '../../output/help';
import type { FaultFlags } from './targets';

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

/** What each action does to the store. */
export const STORE_FAULT_EFFECTS: Readonly<Record<StoreFaultSpec['action'], string>> = {
  error: 'fail the request with --code instead of serving it',
  delay: 'serve the request after --ms',
  timeout: 'report an unknown outcome, and apply nothing',
  'commit-then-timeout': 'commit a write, then report an unknown outcome',
  'commit-then-hold': 'commit a write, then hold its response',
  hold: 'hold the request until `keelson fault release`',
  'watch-close': 'end watches as a lost connection does',
  'watch-expire': 'withhold events for --ms, then compact them away',
  'watch-silence': 'withhold events, for --ms or until the fault is removed',
  compact: 'drop all history now',
  'expire-lease': 'end the leases of the matching clients or keys now',
};

const ACTIONS_HELP = `
Actions on the API:
${termList(FAULT_EFFECTS)}

Actions on the store:
${termList(STORE_FAULT_EFFECTS)}

Examples:
  keelson fault add error --code 503 --verb get --resource configmaps --times 1
  keelson fault add chaos --seed 7 --user-agent my-operator
  keelson fault add commit-then-timeout --operation write --prefix jobs/ --times 1
  ID=$(keelson fault add hold --verb create --times 1)
  keelson fault wait $ID && keelson fault release $ID`;

const count = wholeNumber(0, 2 ** 31 - 1);

function probability(text: string): number {
  if (/^\d*\.?\d+$/.test(text) && Number(text) <= 1) return Number(text);
  throw new InvalidArgumentError('Must be a number from 0 to 1.');
}

function faultId(text: string): string {
  if (/^s?\d{1,10}$/.test(text)) return text;
  throw new InvalidArgumentError('Must be an ID that `keelson fault list` shows.');
}

/** The store's hub checks its own codes. */
function errorCode(text: string): number | string {
  return /^[A-Z_]+$/.test(text) ? text : wholeNumber(400, 599)(text);
}

/** Adds the commands. */
export function registerFault(program: Command): void {
  const fault = program
    .command('fault')
    .description(
      "Inject faults into the API's or the store's requests.\n\n" +
        'The API needs a server started with --memory or --enable-faults, and cluster-admin. ' +
        'The store needs the --data-dir of `keelson up --enable-faults`.',
    );
  const commands = (): typeof import('./fault') => require('./fault') as typeof import('./fault');
  const add = (name: string, description: string): Command =>
    addControlCommand(fault, name, description);
  withFaultFlags(add('add', 'Add a fault and print its ID.'))
    .argument('<action>', 'one of the actions below')
    .addHelpText('after', ACTIONS_HELP)
    .action(async (action: string, flags: FaultFlags) => commands().runFaultAdd(action, flags));
  add('list', 'List the faults and how often each has fired.')
    .option('--store', 'only those of the store')
    .action(async (flags: FaultFlags) => commands().runFaultList(flags));
  add('wait', 'Wait until a fault has fired.')
    .argument('<id>', 'fault ID', faultId)
    .option('--fired <n>', 'until it has fired this many times (default: 1)', count)
    .option('--held <n>', 'until it holds this many requests', count)
    .option('--timeout-ms <ms>', 'fail after this long', count, 30_000)
    .action(async (id: string, flags: FaultFlags) => commands().runFaultWait(id, flags));
  add('release', 'Let the requests that a fault holds proceed.')
    .argument('<id>', 'fault ID', faultId)
    .action(async (id: string, flags: FaultFlags) => commands().runFaultRelease(id, flags));
  add('remove', 'Remove a fault.')
    .argument('<id>', 'fault ID', faultId)
    .action(async (id: string, flags: FaultFlags) => commands().runFaultRemove(id, flags));
  add('clear', 'Remove all faults.')
    .option('--store', 'only those of the store')
    .action(async (flags: FaultFlags) => commands().runFaultClear(flags));
}

function withFaultFlags(command: Command): Command {
  return command
    .optionsGroup('API requests to match (comma-separated; default: all):')
    .option('--verb <verbs>', 'get, list, watch, create, update, patch, delete, ...', commaList)
    .option('--resource <resources>', 'such as configmaps or deployments.apps/status', commaList)
    .option('-n, --namespace <names>', 'exact, or a prefix followed by *', commaList)
    .option('--name <names>', 'exact, or a prefix followed by *', commaList)
    .option('--user <names>', 'exact, or a prefix followed by *', commaList)
    .option('--user-agent <texts>', 'a substring of the User-Agent header', commaList)
    .optionsGroup('Store requests to match instead (comma-separated):')
    .option('--operation <operations>', 'read, write, watch, get, put, txn, grant, ...', commaList)
    .option('--prefix <prefixes>', 'the start of a key that the request names', commaList)
    .option('--client <names>', 'a user or common name; exact, or a prefix and *', commaList)
    .option('--store', 'all of them')
    .optionsGroup('When to fire:')
    .option('--changes [fields]', 'on writes that change their object, or these fields', commaList)
    .option('--times <n>', 'at most this many times', count)
    .option('--after <n>', 'after this many matching requests have passed', count)
    .option('--probability <p>', 'with this probability, from 0 to 1', probability)
    .option('--seed <seed>', 'seed of the random draws (default: 0)')
    .optionsGroup('Options of actions:')
    .option('--code <code>', "error: the HTTP status, or the store's code", errorCode)
    .option('--reason <reason>', 'error: the Status reason (default: by code)')
    .option('--message <text>', 'error: the Status message')
    .option('--retry-after-seconds <n>', 'error: Retry-After (default: 1 for 429)', count)
    .option('--ms <ms>', 'delay, unreachable, watch-*: the duration', count)
    .option('--jitter-ms <ms>', 'add a random amount of up to this to --ms', count)
    .option('--revisions <n>', 'stale-read: how far behind (default: frozen from now)', count)
    .option('--drop-abandoned', 'hold, delay in the store: drop it if its client has given up')
    .optionsGroup('Options:');
}
