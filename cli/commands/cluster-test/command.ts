/** Flags and help of `keelson cluster-test`. */
import { Option, type Command } from 'commander';
import { decimalNumber, replicaCount, wholeNumber } from '../../flags/parsers';
import type { ClusterTestFlags } from './cluster-test';

const test = (): typeof import('./cluster-test') =>
  require('./cluster-test') as typeof import('./cluster-test');

/** Adds `keelson cluster-test`. */
export function registerClusterTest(program: Command): void {
  program
    .command('cluster-test')
    .description(
      'Inject faults into a test cluster and check it.\n\n' +
        'Runs real processes under client load, with their data in --directory. The report lists ' +
        'each fault, how long writes were unavailable, and any violated guarantee.',
    )
    .option('--minutes <n>', 'duration of the run', decimalNumber(0.5, 100_000), 10)
    .option('--seed <text>', 'seed that reproduces the faults and operations (default: random)')
    .option('--scenario <names>', 'comma-separated faults or fault groups to inject')
    .option('--replicas <n>', 'number of replicas: 1, 3, 5 or 7', replicaCount, 3)
    .option('--apiservers <n>', 'number of API servers', wholeNumber(1, 16), 2)
    .option('--load <percent>', 'client load, relative to the default', wholeNumber(1, 1000), 100)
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
    .action(async (flags: ClusterTestFlags, command: Command) => {
      if (flags.powerCuts === undefined) return test().runClusterTestCommand(flags);
      const isSized = command.getOptionValueSource('replicas') !== 'default';
      return test().runPowerCutsCommand(
        flags,
        flags.powerCuts,
        isSized ? [flags.replicas] : [3, 1],
      );
    });
}
