/** Evaluates a Job's `podFailurePolicy`. */
import {
  keyOf,
  type Job,
  type Pod,
  type PodFailurePolicyRule,
} from '../../../apiserver/controllers';

/** What a failure means for the Job. */
export interface Ruling {
  readonly action: PodFailurePolicyRule['action'];
  /** Which rule matched, and why; empty if none did. */
  readonly message: string;
}

/** Applies the first rule that matches a failed Pod. */
export function ruleOn({ spec }: Job, pod: Pod): Ruling {
  for (const [position, rule] of (spec.podFailurePolicy?.rules ?? []).entries()) {
    const evidence = exitCodeEvidence(rule, pod) ?? conditionEvidence(rule, pod);
    if (evidence === undefined) continue;
    const { action } = rule;
    return { action, message: `${evidence} matching ${action} rule at index ${position}` };
  }
  return { action: 'Count', message: '' };
}

function exitCodeEvidence({ onExitCodes }: PodFailurePolicyRule, pod: Pod): string | undefined {
  if (onExitCodes === undefined) return undefined;
  const { containerName, operator, values } = onExitCodes;
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status;
  for (const { name, state } of [...containerStatuses, ...initContainerStatuses]) {
    const code = state?.terminated?.exitCode ?? 0;
    if (code === 0 || (containerName ?? name) !== name) continue;
    if (values.includes(code) === (operator === 'In')) {
      return `Container ${name} for pod ${keyOf(pod)} failed with exit code ${code}`;
    }
  }
  return undefined;
}

function conditionEvidence(rule: PodFailurePolicyRule, pod: Pod): string | undefined {
  const found = pod.status.conditions?.find(({ type, status }) =>
    rule.onPodConditions?.some((pattern) => pattern.type === type && pattern.status === status),
  );
  return found && `Pod ${keyOf(pod)} has condition ${found.type}`;
}
