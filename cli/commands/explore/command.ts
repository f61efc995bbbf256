/** `keelson explore`: its flags and help. */
import type { Command } from 'commander';
import { VERSION_SETTINGS } from '../../../setup/settings/settings';
import { outputOption } from '../../flags/flags';
import { commaList, intervalMs, wholeNumber } from '../../flags/parsers';
import { flagsOf } from '../../flags/setting-flags';
import { rejectHelpAfterCommand, requireOptionsFirst } from '../run/options-first';
import type { ExploreFlags } from './explore';

const DETAILS = `
Disturbances:
  kill      kill and restart the operator after one of its writes
  timeout   commit a write, then respond with a timeout
  error     fail a write once
  conflict  change the object just before a write
  stale     delay the watch of a resource past the operator's own write
  relist    hide a step from a watch, then expire the watch
  down      keep the operator down during a step
  recreate  keep it down while an object is deleted and created again

Scenario:
  manifests: [crd.yaml]
  steps:
    - apply: site.yaml
    - wait: site/a
      for: condition=Ready
    - delete: site/a

Exit code: 0 for no finding, 1 for findings, 2 if it could not run or no plan reached a verdict.`;

function stepList(text: string, before: readonly number[] = []): readonly number[] {
  return [...before, ...text.split(',').map(wholeNumber(0, 10_000))];
}

/** Adds the command. */
export function registerExplore(program: Command): void {
  const explore = program
    .command('explore')
    .description(
      "Find an operator's bugs by disturbing each write.\n\n" +
        'Runs the scenario many times on an in-memory server. Each time it starts the command ' +
        "with its own KUBECONFIG, or the Pods of the scenario's images. " +
        'Side effects outside the Kubernetes API repeat on every run.',
    )
    .usage('[options] <scenario> [-- <command...>]')
    .argument('<scenario>', 'a YAML file with manifests and steps')
    .argument('[command...]', 'the operator and its arguments, unless the scenario has images')
    .option('--plan <names>', 'only these disturbances, or plan ids from a report', commaList)
    .option('--step <numbers>', 'only disturb these steps; 0 is the start', stepList)
    .option('--hold', 'run one plan, and keep its last state for `keelson ui` until Ctrl-C')
    .option(
      '-j, --jobs <n>',
      'runs at once; by default they overlap while they wait',
      wholeNumber(1, 64),
    )
    .option('--budget <duration>', 'start no plan after this time, such as 5m', intervalMs)
    .option('--junit <file>', 'also write the report as JUnit XML')
    .option('--verbose', "show the operator's output")
    .addOption(outputOption())
    .addHelpText('after', DETAILS)
    // Exit code 1 means findings.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .action(async (scenario: string, command: string[], flags: ExploreFlags, own: Command) => {
      if (command.length > 0) requireOptionsFirst(own, command);
      await (require('./explore') as typeof import('./explore')).runExplore(
        scenario,
        command,
        flags,
      );
    });
  rejectHelpAfterCommand(explore);
  for (const option of flagsOf(VERSION_SETTINGS)) explore.addOption(option);
}
