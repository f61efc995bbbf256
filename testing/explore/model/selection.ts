/** Selects the plans that were asked for, and orders them so that any prefix is a fair sample. */
import { CommandError } from '../../../base/failure';
import type { Baseline } from './baseline';
import { DISTURBANCES, type Plan } from './plans';
import type { Scenario } from './scenario';

/** What to try. An empty list selects everything. */
export interface Selection {
  /** Names of disturbances and ids of plans. */
  readonly plans: readonly string[];
  /** Numbers of steps; 0 is the start. */
  readonly steps: readonly number[];
}

/** Throws a `CommandError` for what no baseline could offer. */
export function checkSelection({ plans, steps }: Selection, scenario: Scenario): void {
  const pattern = new RegExp(`^(${DISTURBANCES.join('|')})(-[0-9a-f]{6})?$`);
  const unknown = plans.find((term) => !pattern.test(term));
  if (unknown !== undefined) {
    throw new CommandError(
      `Unknown plan "${unknown}": expected an id from a report, or one of ${DISTURBANCES.join(', ')}.`,
    );
  }
  const { length } = scenario.steps;
  const absent = steps.find((step) => step > length);
  if (absent === undefined) return;
  throw new CommandError(
    `There is no step ${absent}: expected 1 to ${length}, or 0 for the start.`,
  );
}

/** The selected plans, in the order in which to try them. */
export function selectPlans(
  plans: readonly Plan[],
  { plans: terms, steps }: Selection,
  { writingSteps }: Pick<Baseline, 'writingSteps'>,
): readonly Plan[] {
  const missing = terms.find((term) => term.includes('-') && !plans.some(({ id }) => id === term));
  if (missing !== undefined) {
    throw new CommandError(
      `There is no plan ${missing}: the clean runs no longer have the write or step that it disturbs.`,
    );
  }
  // What happens during a wait belongs to the step before it.
  const causes = steps.map((step) => writingSteps.findLast((each) => each <= step) ?? 0);
  const selected = plans.filter(
    ({ id, disturbance, isRare, step }) =>
      terms.includes(id) ||
      (!isRare &&
        (terms.length === 0 || terms.includes(disturbance.kind)) &&
        (causes.length === 0 || causes.includes(step))),
  );
  // A disturbance that has no plan still gets a report, with the findings of the clean runs.
  if (selected.length === 0 && terms.length === 0) {
    const where = steps.length === 0 ? 'the scenario' : `step ${steps.join(', ')}`;
    throw new CommandError(`There is nothing to disturb in ${where}.`);
  }
  return [
    ...spread(selected.filter(({ step }) => step > 0)),
    ...spread(selected.filter(({ step }) => step === 0)),
  ];
}

/** Each next plan is the one whose step, disturbance and kind of write were tried least. */
function spread(plans: readonly Plan[]): readonly Plan[] {
  const left = plans.map((plan) => ({ plan, traits: traitsOf(plan) }));
  const uses = new Map<string, number>();
  return plans.map(() => {
    const costs = left.map(({ traits }) =>
      traits.reduce((sum, trait) => sum + (uses.get(trait) ?? 0), 0),
    );
    const [next] = left.splice(costs.indexOf(Math.min(...costs)), 1) as [(typeof left)[number]];
    for (const trait of next.traits) uses.set(trait, (uses.get(trait) ?? 0) + 1);
    return next.plan;
  });
}

function traitsOf({ step, disturbance }: Plan): readonly string[] {
  const {
    verb = '',
    resource = '',
    subresource = '',
  } = 'point' in disturbance ? disturbance.point : {};
  return [`step ${step}`, disturbance.kind, `write ${verb} ${resource} ${subresource}`];
}
