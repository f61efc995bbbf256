/** `keelson pod-rule …`: calls the routes of Pod rules and prints the results. */
import type { AddedPodRule, PodRuleStatus } from '../../../workloads';
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget } from '../../../admin/api/target';
import { pairs, pick, plural, report, type ControlFlags } from '../control-output';
import { printError, printTable } from '../../output/print';

interface RuleList {
  readonly items: readonly PodRuleStatus[];
}

export async function runRuleAdd(action: string, flags: ControlFlags): Promise<void> {
  const match = pick(flags, ['image', 'namespace', 'name', 'container', 'labels']);
  const body = { action, match, ...pick(flags, ['exitCode', 'ms', 'times', 'logs', 'message']) };
  const rule = await connect(flags).call<AddedPodRule>('POST', 'pod-rules', { body });
  report(flags, rule, rule.id);
  if (flags.output === 'json') return;
  // Scripts read the ID from standard output.
  const pods = rule.matchedPods === 0 ? 'no Pod' : plural(rule.matchedPods, 'Pod');
  printError(`Rule ${rule.id} matches ${pods} now. It also applies to later ones.`);
}

export async function runRuleList(flags: ControlFlags): Promise<void> {
  const list = await connect(flags).call<RuleList>('GET', 'pod-rules');
  if (flags.output === 'json' || list.items.length === 0) {
    report(flags, list, 'No rules.');
    return;
  }
  const rows = list.items.map(({ id, spec: { action, match = {}, ...options } }) => ({
    ID: id,
    ACTION: action,
    MATCH: pairs(match),
    OPTIONS: pairs(options),
  }));
  printTable(['ID', 'ACTION', 'MATCH', 'OPTIONS'], rows);
}

export async function runRuleRemove(id: number, flags: ControlFlags): Promise<void> {
  const rule = await connect(flags).call<PodRuleStatus>('DELETE', `pod-rules/${id}`);
  report(flags, rule, `Removed rule ${id}.`);
}

export async function runRuleClear(flags: ControlFlags): Promise<void> {
  const list = await connect(flags).call<RuleList>('DELETE', 'pod-rules');
  report(flags, list, `Removed ${plural(list.items.length, 'rule')}.`);
}

/** Rules are stored in the cluster, so any of its API servers will do. */
function connect(flags: ControlFlags): ControlClient {
  return new ControlClient(findControlTarget(flags));
}
