/** Learns from clean runs what a correct run looks like, and what is free to vary. */
import type { KubernetesObject } from '../../../apiserver/machinery/object';
import { RULES_CONFIG_MAP } from '../../../workloads/rules';
import { learnNames } from './aliases';
import type { IgnoredFields } from './fields';
import { operatorObjects } from './operator-objects';
import { objectOf, type Recording } from './recording';
import type { Scenario } from './scenario';
import { alignStates, stateAfter, type Group, type State, type StateRules } from './state';
import { Variations } from './variations';

/** What the clean runs have in common. */
export interface Baseline {
  readonly runs: readonly Recording[];
  readonly names: StateRules;
  /** By step: the state of each run. */
  readonly states: readonly (readonly State[])[];
  /** The steps that write. */
  readonly writingSteps: readonly number[];
  /** The steps after which the state is judged: before each step that writes, and the last. */
  readonly checkpoints: ReadonlySet<number>;
  /** By label: the objects with fields that differ between clean runs. */
  readonly variations: ReadonlyMap<string, Variations>;
  /** The fields of `variations`, each as `label: path`. */
  readonly varying: readonly string[];
  readonly scenarioIgnores: IgnoredFields;
  /** The fields that the scenario ignores or that vary in a kind. They identify no write. */
  readonly ignored: IgnoredFields;
  /** The objects of the manifests that run the operator. They are not compared. */
  readonly operatorWorkloads: readonly string[];
  /** By label: the objects whose number differs between clean runs, with a description. */
  readonly unstable: ReadonlyMap<string, string>;
  /** The resources that the operator watches once it has started. */
  readonly watchedAtStart: readonly string[];
}

/** `runs` are complete runs without a disturbance. */
export function learnBaseline(scenario: Scenario, runs: readonly Recording[]): Baseline {
  const operator = operatorObjects(scenario);
  const names: StateRules = {
    ...learnNames(
      runs.map(({ changes }) => changes),
      scenario.steps,
    ),
    isLeftOut: (object) => holdsPodRules(object) || operator.includes(object),
  };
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
  const { variations, unstable } = compareRuns(states, checkpoints);
  const varying = [...variations].flatMap(([label, { paths }]) =>
    paths.map((path) => ({ label, path })),
  );
  const [first = [], ...others] = runs.map(({ watched }) => [...(watched.get(0) ?? [])]);
  return {
    runs,
    names,
    states,
    writingSteps,
    checkpoints,
    variations,
    varying: varying.map(({ label, path }) => `${label}: ${path}`).sort(),
    scenarioIgnores: scenario.ignore,
    ignored: new Set([...scenario.ignore, ...varying.map(({ path }) => path)]),
    operatorWorkloads: operator.workloads,
    unstable,
    watchedAtStart: first.filter((each) => others.every((other) => other.includes(each))),
  };
}

function compareRuns(
  states: Baseline['states'],
  checkpoints: Baseline['checkpoints'],
): Pick<Baseline, 'variations' | 'unstable'> {
  const variations = new Map<string, Variations>();
  const unstable = new Map<string, string>();
  for (const step of checkpoints) {
    for (const groups of alignStates(states[step] ?? [])) {
      const { kind, label } = (groups[0] as Group).identity;
      const runs = groups.map(({ objects }) => objects);
      const counts = runs.map(({ length }) => length);
      if (unstable.has(label)) continue;
      if (new Set(counts).size > 1) {
        unstable.set(label, `${label}: ${counts.join(', ')} objects after step ${step}`);
        variations.delete(label);
        continue;
      }
      const learned = variations.get(label) ?? new Variations();
      learned.learn(kind, runs);
      if (learned.paths.length > 0) variations.set(label, learned);
    }
  }
  return { variations, unstable };
}

/** The numbers of the steps that write. A Pod rule counts, although the server stores it. */
function writingStepsOf(runs: readonly Recording[]): readonly number[] {
  const steps = runs.flatMap(({ changes, stepWrites }) =>
    changes
      .filter((change) => stepWrites.has(change.revision) || holdsPodRules(objectOf(change)))
      .map(({ step }) => step),
  );
  return [...new Set(steps)].sort((a, b) => a - b);
}

/** Whether this is the ConfigMap of Pod rules, whose keys are ids that differ in every run. */
function holdsPodRules({ kind, metadata: { namespace, name } }: KubernetesObject): boolean {
  const wanted = RULES_CONFIG_MAP;
  return kind === 'ConfigMap' && namespace === wanted.namespace && name === wanted.name;
}
