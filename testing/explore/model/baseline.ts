/** Learns from clean runs what a correct run looks like, and what is free to vary. */
import { learnNames, type NameRules } from './aliases';
import { varyingFields, type IgnoredFields } from './fields';
import type { Recording } from './recording';
import type { Scenario } from './scenario';
import { alignStates, stateAfter, type Group, type State } from './state';

/** What the clean runs have in common. */
export interface Baseline {
  readonly runs: readonly Recording[];
  readonly names: NameRules;
  /** By step: the state of each run. */
  readonly states: readonly (readonly State[])[];
  /** The steps that write. */
  readonly writingSteps: readonly number[];
  /** The steps after which the state is judged: before each step that writes, and the last. */
  readonly checkpoints: ReadonlySet<number>;
  /** The fields that differ between clean runs. */
  readonly varying: readonly string[];
  /** Those, and what the scenario ignores. */
  readonly ignored: IgnoredFields;
  /** By label: the objects whose number differs between clean runs, with a description. */
  readonly unstable: ReadonlyMap<string, string>;
  /** The resources that the operator watches once it has started. */
  readonly watchedAtStart: readonly string[];
}

/** `runs` are complete runs without a disturbance. */
export function learnBaseline(scenario: Scenario, runs: readonly Recording[]): Baseline {
  const names = learnNames(runs.map(({ changes }) => changes));
  const states = [0, ...scenario.steps.map(({ number }) => number)].map((step) =>
    runs.map(({ changes }) =>
      stateAfter(
        changes.filter((change) => change.step <= step),
        names,
      ),
    ),
  );
  const writingSteps = writingStepsOf(runs);
  const checkpoints = new Set([...writingSteps.map((step) => step - 1), scenario.steps.length]);
  const varying = new Set<string>();
  const unstable = new Map<string, string>();
  for (const step of checkpoints) {
    for (const groups of alignStates(states[step] ?? [])) {
      const { kind, label } = (groups[0] as Group).identity;
      const counts = groups.map(({ objects }) => objects.length);
      if (new Set(counts).size > 1 && !unstable.has(label)) {
        unstable.set(label, `${label}: ${counts.join(', ')} objects after step ${step}`);
      }
      const samples = groups.flatMap(({ objects }) => objects);
      for (const field of varyingFields([kind], samples)) varying.add(field);
    }
  }
  const [first = [], ...others] = runs.map(({ watched }) => [...(watched.get(0) ?? [])]);
  return {
    runs,
    names,
    states,
    writingSteps,
    checkpoints,
    varying: [...varying].sort(),
    ignored: new Set([...scenario.ignore, ...varying]),
    unstable,
    watchedAtStart: first.filter((each) => others.every((other) => other.includes(each))),
  };
}

function writingStepsOf(runs: readonly Recording[]): readonly number[] {
  const steps = runs.flatMap(({ changes, stepWrites }) =>
    changes.filter(({ revision }) => stepWrites.has(revision)).map(({ step }) => step),
  );
  return [...new Set(steps)].sort((a, b) => a - b);
}
