/** `keelson pod-rule …`: its commands, flags and help. */
import type { Command } from 'commander';
import type { PodRuleSpec } from '../../../workloads';
import { addControlCommand } from '../../flags/control-flags';
import { commaList, wholeNumber } from '../../flags/parsers';
import { termList } from '../../output/help';
import type { ControlFlags } from '../control-output';

/** What each action does, for the help and the reference. */
export const POD_RULE_EFFECTS: Readonly<Record<PodRuleSpec['action'], string>> = {
  crash: 'exit with --exit-code after --ms',
  'out-of-memory': 'be killed as OOMKilled after --ms',
  'pull-error': 'fail to pull the image',
  'never-ready': 'run, but never become ready',
  'slow-start': 'become ready after --ms',
  'slow-stop': 'take --ms to exit when the Pod is deleted',
  succeed: 'exit with 0 after --ms',
  run: 'keep running, even in a Job',
  manual: "leave the Pod's status to you",
  'ignore-missing': 'start although a Secret, ConfigMap or key is missing',
};

const ACTIONS_HELP = `
Actions:
${termList(POD_RULE_EFFECTS)}

Examples:
  keelson pod-rule add crash --image 'shop/web:2.*' --logs 'panic: no database'
  keelson pod-rule add slow-start -n shop -l app=web --ms 30000`;

const count = wholeNumber(0, 2 ** 31 - 1);

/** Adds the commands. */
export function registerPodRule(program: Command): void {
  const group = program
    .command('pod-rule')
    .description(
      'Make simulated Pods crash, hang or fail to start.\n\n' +
        'Needs a server started with --workloads and with --memory or --enable-faults, and ' +
        'cluster-admin.',
    );
  const commands = (): typeof import('./pod-rule') =>
    require('./pod-rule') as typeof import('./pod-rule');
  const add = (name: string, description: string): Command =>
    addControlCommand(group, name, description);
  withRuleFlags(add('add', 'Add a rule and print its ID, and how many Pods it matches.'))
    .argument('<action>', 'one of the actions below')
    .addHelpText('after', ACTIONS_HELP)
    .action(async (action: string, flags: ControlFlags) => commands().runRuleAdd(action, flags));
  add('list', 'List the rules. Where several match, the last applies.').action(
    async (flags: ControlFlags) => commands().runRuleList(flags),
  );
  add('remove', 'Remove a rule.')
    .argument('<id>', 'rule ID', count)
    .action(async (id: number, flags: ControlFlags) => commands().runRuleRemove(id, flags));
  add('clear', 'Remove all rules.').action(async (flags: ControlFlags) =>
    commands().runRuleClear(flags),
  );
}

function withRuleFlags(command: Command): Command {
  const joined = (text: string, before?: string): string => (before ? `${before},${text}` : text);
  return command
    .optionsGroup('Containers to match (comma-separated, * for any text; default: all):')
    .option('--image <images>', 'without a tag, any tag matches', commaList)
    .option('-n, --namespace <names>', "the Pod's namespace", commaList)
    .option('--name <names>', "the Pod's name", commaList)
    .option('-c, --container <names>', "the container's name", commaList)
    .option('-l, --labels <selector>', "the Pod's labels, such as app=web", joined)
    .optionsGroup('Options of actions:')
    .option('--exit-code <n>', 'crash: the exit code (default: 1)', wholeNumber(1, 255))
    .option('--ms <ms>', 'the duration', count)
    .option('--times <n>', 'crash, out-of-memory: only the first n runs of a container', count)
    .option('--logs <text>', 'what `kubectl logs` shows')
    .option('--message <text>', "the termination message, or a pull error's cause")
    .optionsGroup('Options:');
}
