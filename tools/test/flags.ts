/** The command line of `npm test`. */
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { AREAS, type Area } from './areas';
import type { Shard } from './select';

/** The parsed flags. */
export interface Flags {
  readonly area?: readonly Area[];
  readonly changed?: true;
  readonly since?: string;
  readonly shard?: Shard;
  readonly grep?: string;
  readonly long?: true;
  readonly watch?: true;
  readonly list?: true;
  readonly jobs: number;
  readonly ci?: true;
  readonly gate?: true;
  readonly grace: number;
}

/** The extra process uses the time in which the others wait for servers and timers. */
const JOBS = availableParallelism() + 1;

function wholeNumber(min: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min) return Number(text);
    throw new InvalidArgumentError(`Use a whole number from ${min}.`);
  };
}

function areaList(text: string, before: readonly Area[] = []): readonly Area[] {
  const areas = text.split(',').map((name) => {
    const area = AREAS.find((each) => each === name.trim());
    if (area === undefined) throw new InvalidArgumentError(`The areas are ${AREAS.join(', ')}.`);
    return area;
  });
  return [...before, ...areas];
}

function shard(text: string): Shard {
  const [index = 0, count = 0] = /^\d{1,4}\/\d{1,4}$/.test(text) ? text.split('/').map(Number) : [];
  if (index >= 1 && index <= count) return { index, count };
  throw new InvalidArgumentError('Use K/N with K from 1 to N, such as 2/4.');
}

function pattern(text: string): string {
  try {
    return new RegExp(text).source;
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
}

/** Parses the process's arguments, and exits if they are invalid. */
export function parseCommandLine(): { readonly paths: readonly string[]; readonly flags: Flags } {
  const command = new Command('npm test --')
    .argument('[path...]', 'test files or folders (default: the quick tests)')
    .option('--area <names>', `run areas, with their long files: ${AREAS.join(', ')}`, areaList)
    .option('--changed', 'run the tests that the changes since main affect')
    .addOption(
      new Option('--since <commit>', 'like --changed, for the changes since a commit').implies({
        changed: true,
      }),
    )
    .option('--shard <K/N>', 'run part K of N, of about equal times', shard)
    .option('--grep <pattern>', 'run only the top-level tests whose name matches', pattern)
    .option('--long', 'run at full size, with all *.long.test.ts files')
    .option('--watch', 'run again whenever a file is saved')
    .addOption(new Option('--list', 'print the files instead of running them').conflicts('watch'))
    .option('--jobs <n>', 'processes to run at a time', wholeNumber(1), JOBS)
    .addOption(
      new Option('--ci', "run CI's files, and fail on skips and leaks").conflicts(['long', 'grep']),
    )
    .addOption(
      new Option('--gate', 'like --ci, for the files that .ci/run adds to the quick ones')
        .implies({ ci: true })
        .conflicts(['area', 'changed', 'since', 'long', 'grep', 'watch']),
    )
    .option('--grace <seconds>', 'with --ci, time for processes to exit', wholeNumber(0), 60)
    .parse();
  const flags = command.opts<Flags>();
  if (flags.gate && command.args.length > 0) command.error('error: --gate takes no path');
  return { paths: command.args, flags };
}
