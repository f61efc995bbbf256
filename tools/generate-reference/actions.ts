/** The page of fault actions and Pod rules, from the tables that validate them. */
import type { Command } from 'commander';
import type { ActionOptions, OptionType } from '../../apiserver/control';
import { FAULT_ACTIONS, FAULT_OPTION_TYPES } from '../../apiserver/control/faults/spec';
import { FAULT_EFFECTS, STORE_FAULT_EFFECTS } from '../../cli/commands/fault/command';
import { POD_RULE_EFFECTS } from '../../cli/commands/pod-rule/command';
import { STORE_ACTIONS, STORE_OPTION_TYPES } from '../../store/faults/hub/spec';
import { OWN_FAULTS } from '../../testing/campaign/faults/table';
import { POD_RULE_ACTIONS, POD_RULE_OPTION_TYPES } from '../../workloads/rules/spec';
import { code, fromHelp, page, table } from './markdown';
import { memberFaultsSection } from './member-faults';

type Action = ActionOptions<string> & Partial<Record<'verbs' | 'operations', readonly string[]>>;

/** Each action with its effect and options. */
export function actionsPage(program: Command): string {
  return page('Fault actions and Pod rules', [
    '## Fault actions',
    'A fault disturbs the API requests that it matches. A test passes a ' +
      '[`FaultSpec`](testing.md#faultspec) to [`faults.add`](testing.md#faults), and a script ' +
      'runs [`keelson fault add`](commands.md#keelson-fault-add). ' +
      '[`match`](testing.md#requestmatch) selects the requests. An action that names verbs ' +
      'affects only those. [Faults](../kubernetes/faults.md) has examples.',
    actionTable(FAULT_EFFECTS, FAULT_ACTIONS),
    '### Options of faults',
    optionTable(FAULT_OPTION_TYPES, addCommand(program, 'fault')),
    '## Store fault actions',
    "A store fault disturbs the requests of the store's clients, in both protocols. A test passes " +
      'a [`StoreFaultSpec`](store.md#storefaultspec) to `storeFaults.add` of a cluster, or to ' +
      '`faults.add` of a store in memory. [`match`](store.md#storematch) selects the requests. ' +
      'An action that names operations affects only those. ' +
      '[Fault tests](../fault-tests.md#of-a-request) has an example.',
    actionTable(STORE_FAULT_EFFECTS, STORE_ACTIONS, 'operations'),
    '### Options of store faults',
    optionTable(STORE_OPTION_TYPES, addCommand(program, 'fault')),
    ...memberFaultsSection(),
    '## Faults of a campaign',
    'A [campaign](../fault-tests.md) draws these faults, and the [faults of members]' +
      '(#faults-of-members). An aimed fault is skipped if the copies give it nothing to act on.',
    table(
      ['fault', 'group', 'effect'],
      OWN_FAULTS.map(({ name, group, summary }) => [code(name), group, fromHelp(summary)]),
    ),
    '## Pod rules',
    'A Pod rule decides what the simulated containers that it matches do. A test passes a ' +
      '[`PodRuleSpec`](testing.md#podrulespec) to [`pods`](testing.md#pods), and a script runs ' +
      '[`keelson pod-rule add`](commands.md#keelson-pod-rule-add). ' +
      '[`match`](testing.md#podmatch) selects the containers. ' +
      '[Simulated workloads](../kubernetes/workloads.md) has examples.',
    actionTable(POD_RULE_EFFECTS, POD_RULE_ACTIONS),
    '### Options of Pod rules',
    optionTable(POD_RULE_OPTION_TYPES, addCommand(program, 'pod-rule')),
  ]);
}

function actionTable<Name extends string>(
  effects: Readonly<Record<Name, string>>,
  actions: Readonly<Record<Name, Action>>,
  scope: 'verbs' | 'operations' = 'verbs',
): string {
  const rows = (Object.keys(effects) as Name[]).map((name) => {
    const { options, required, [scope]: verbs = [] } = actions[name];
    const others = options.filter((option) => option !== required).map(code);
    const needed = required === undefined ? '' : code(required);
    return [code(name), fromHelp(effects[name]), needed, others.join(', '), verbs.join(', ')];
  });
  return table(['action', 'effect', 'requires', 'also takes', scope], rows);
}

function optionTable(types: Readonly<Record<string, OptionType>>, command: Command): string {
  const rows = Object.entries(types).map(([name, { expected }]) => {
    const flag = command.options.find((option) => option.attributeName() === name);
    if (flag?.long === undefined) throw new Error(`The option ${name} has no flag.`);
    return [code(name), code(flag.long), expected, fromHelp(flag.description)];
  });
  return table(['option', 'flag', 'value', 'description'], rows);
}

function addCommand(program: Command, group: string): Command {
  const parent = program.commands.find((each) => each.name() === group);
  const command = parent?.commands.find((each) => each.name() === 'add');
  if (command === undefined) throw new Error(`keelson ${group} add does not exist.`);
  return command;
}
