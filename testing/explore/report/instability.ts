/** Decides when a search is not worth going on with, and says what would help. */
import type { Symptom } from '../model/recording';
import { givenImages } from '../model/operator-objects';
import type { Scenario } from '../model/scenario';
import type { PlanResult } from './report';

/** The fewest plans from which a search is judged unstable. Fewer could all belong to one step. */
const PLANS_MIN = 6;

/** Whether most of the plans so far have no verdict, because clean runs differ too. */
export function isMostlyUnstable(plans: readonly PlanResult[]): boolean {
  const { length } = plans.filter(({ status }) => status !== 'skipped');
  return length >= PLANS_MIN && unstableOf(plans).length > length / 2;
}

/** Names the most frequent difference, and the setting against it. */
export function explainInstability(plans: readonly PlanResult[], scenario: Scenario): string {
  const unstable = unstableOf(plans);
  const symptoms = unstable.flatMap((plan) => plan.symptoms.slice(0, 1));
  const countOf = ({ signature }: Symptom): number =>
    symptoms.filter((each) => each.signature === signature).length;
  const [usual] = symptoms.toSorted((a, b) => countOf(b) - countOf(a));
  const heading = `${unstable.length} plans were unstable.`;
  if (usual === undefined) return heading;
  return `${heading} Most often: ${usual.message}. ${adviceFor(usual, scenario)}`;
}

function unstableOf(plans: readonly PlanResult[]): readonly PlanResult[] {
  return plans.filter(({ status }) => status === 'unstable');
}

function adviceFor({ type, object }: Symptom, scenario: Scenario): string {
  if (object !== undefined) {
    const ignore = `If it is free to vary, add ${object.kind} or its field to "ignore".`;
    return `If it settles later, add a "wait" step or raise "patience". ${ignore}`;
  }
  if (type === 'busy') return 'Raise "timeout", or add what keeps changing to "ignore".';
  if (type === 'exit') return 'If operators cannot run at once, use --jobs 1.';
  const hasReadiness = scenario.ready !== undefined || givenImages(scenario).length > 0;
  const advice = 'If the step depends on an earlier one, put a "wait" step before it.';
  return hasReadiness ? advice : `If the operator starts slowly, set "ready". ${advice}`;
}
