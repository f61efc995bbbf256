/** `npm run bench -- NAME`: benchmarks that a stranger can run again. None asserts a speed. */
import { systemCode } from '../base/node';
import { planBenchmark } from './benchmarks';
import { parseFlags, UsageError } from './flags';
import { findBuilds } from './harness/builds';
import { USAGE } from './usage';

async function main(): Promise<number> {
  const { names, flags } = parseFlags(process.argv.slice(2));
  const run = flags.help ? undefined : planBenchmark(names, flags);
  if (run === undefined) {
    console.log(USAGE);
    return flags.help ? 0 : 2;
  }
  const beside = findBuilds(flags.beside ?? []);
  return beside === undefined ? 2 : run(beside);
}

/** Undefined unless the arguments caused the error. */
function describeMisuse(error: unknown): string | undefined {
  if (error instanceof UsageError) return error.message;
  if (systemCode(error)?.startsWith('ERR_PARSE_ARGS_') !== true) return undefined;
  // The first sentence names the flag; the rest is advice that does not apply here.
  return `${(error as Error).message.split(/\.\s/)[0]}. See --help.`;
}

main().then(
  (code) => (process.exitCode = code),
  (error: unknown) => {
    const misuse = describeMisuse(error);
    console.error(misuse ?? error);
    // Servers that are still running would keep this process alive.
    process.exit(misuse === undefined ? 1 : 2);
  },
);
