/** `npm run release`: the checks of docs/internals/releasing.md. It publishes nothing. */
import { Argument, Command } from 'commander';
import { LAST_RELEASE } from '../../cluster-test/upgrade/release';
import { UsageError } from '../test/select';
import { isDue, runStep } from './checklist';
import { releaseSteps } from './steps';

const steps = releaseSteps(LAST_RELEASE);
const names = steps.map(({ name }) => name);

function main(named: readonly string[], { list }: { readonly list?: true }): void {
  const chosen = steps.filter((step) =>
    named.length > 0 ? named.includes(step.name) : isDue(step),
  );
  for (const step of list ? [] : chosen) {
    console.log(`\n== ${step.name}`);
    const startMs = performance.now();
    if (!runStep(step, { isWhole: named.length > 0 })) {
      throw new UsageError(`The step ${step.name} failed. Commit a fix, and run this again.`);
    }
    console.log(
      `== ${step.name} passed in ${((performance.now() - startMs) / 60_000).toFixed(1)} min`,
    );
  }
  for (const step of steps) {
    console.log(
      `${isDue(step) ? 'due   ' : 'passed'}  ${step.name.padEnd(13)} ${step.command(undefined)}`,
    );
  }
}

try {
  new Command('npm run release --')
    .description('Run the checks of a release that have not passed on this code.')
    .addArgument(new Argument('[step...]', 'run these steps, even if they passed').choices(names))
    .option('--list', 'only print which steps are due')
    .action(main)
    .parse();
} catch (error) {
  console.error(error instanceof UsageError ? error.message : error);
  process.exitCode = 1;
}
