/** The command line of `npm run sim`. */
import { availableParallelism } from 'node:os';
import { Command, Option } from 'commander';
import { integerFrom, positiveNumber } from '../fault-injection/harness/number-flags';

/** The flags. One whose value is optional is `true` without it. */
export interface SimOptions {
  readonly seed?: string;
  readonly minutes?: number;
  readonly seeds?: number;
  readonly jobs: number;
  readonly strict?: true;
  readonly bail?: true;
  readonly until?: number;
  readonly trace?: number | true;
  readonly shrink?: true;
  readonly powerCuts?: number | true;
  readonly schedule?: string;
  /** The job number of a child process. */
  readonly child?: number;
}

/** Parses this process's arguments. Exits after `--help` or an invalid flag. */
export function readSimOptions(): SimOptions {
  const count = integerFrom(1);
  const index = integerFrom(0);
  return new Command('npm run sim --')
    .description('Run the cluster simulator. Exits with 1 if a seed fails.')
    .option('--seed <seed>', 'the seed, or the prefix of many (default: random)')
    .option('--minutes <n>', 'run as many seeds as fit into this time', positiveNumber)
    .option('--seeds <n>', 'run this many seeds', count)
    .option('--jobs <n>', 'processes for many seeds', integerFrom(1), availableParallelism())
    .option('--bail', 'end each job at its first failing seed')
    .option('--strict', 'also fail if a required coverage mark was never hit')
    .option('--trace [n]', 'print the events of one seed, or the last n', index)
    .option('--until <n>', 'end the seed after this many events', index)
    .option('--shrink', 'reduce a failing seed to a short list of faults')
    .option('--schedule <path>', 'replay such a list, or a folder of them')
    .option('--power-cuts [n]', 'cut all power before each engine event, or every nth', count)
    .addOption(new Option('--child <job>').argParser(index).hideHelp())
    .parse()
    .opts<SimOptions>();
}
