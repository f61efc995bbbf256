/** Draws a seeded selection from all mutations of all samples, each sent with one of the verbs. */
import { withoutFields } from '../../../../apiserver/machinery/fields';
import { SeededRandom } from '../../../../base/ports/random';
import { PATCH_HEADERS, type Step, type Suite } from './case';
import { lifecycleOf } from './lifecycle';
import { asJsonPatch, asMergePatch, mutate, mutationsOf, type Mutation } from './mutations';
import { REQUEST_SUITES } from './requests';
import { storeSample, type Sample } from './samples';
import { verdictSuites } from './verdicts';

const TARGETS = ['create', 'update', 'status'] as const;
const UPDATE_VERBS = ['put', 'put', 'put', 'merge', 'strategic', 'json', 'apply'] as const;

type Target = (typeof TARGETS)[number];

interface Candidate {
  readonly name: string;
  readonly sample: Sample;
  readonly target: Target;
  readonly verb: 'post' | (typeof UPDATE_VERBS)[number];
  readonly mutation: Mutation;
  /** The lowest are selected. Drawn per case, so a new sample leaves cached cases in the sweep. */
  readonly rank: number;
}

/** Each sample's lifecycle and verdicts, and mutations up to `count` cases in all. */
export function sweep(samples: readonly Sample[], seed: string, count: number): readonly Suite[] {
  const fixed = [...samples.map(lifecycleOf), ...verdictSuites(samples), ...REQUEST_SUITES];
  const fixedCount = fixed.flatMap(({ cases }) => cases).length;
  const selected = samples
    .flatMap((sample) => TARGETS.flatMap((target) => candidates(sample, target, seed)))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, Math.max(0, count - fixedCount));
  const mutated = samples.flatMap((sample) =>
    TARGETS.map((target) => ({
      name: `${sample.name}: ${target}`,
      setup: setupOf(sample, target),
      cases: selected
        .filter((each) => each.sample === sample && each.target === target)
        .map((each) => ({ name: each.name, steps: [stepOf(each)] })),
    })),
  );
  return [...fixed, ...mutated];
}

/** Before 1.34, kube-apiserver finds a Service by its Endpoints, which cannot hold loopback. */
const NEEDS_SLICES = /^(aggregation: (?!no Service)|admission matching: service(-name)?$)/;

/** Leaves out the cases in which this kube-apiserver could not reach the suite's server. */
export function reachableSuites(suites: readonly Suite[], version: string): readonly Suite[] {
  if (Number(version.split('.')[1]) >= 34) return suites;
  return suites.map((suite) => ({
    ...suite,
    cases: suite.cases.filter(({ name }) => !NEEDS_SLICES.test(name)),
  }));
}

/** Leaves out the suites that set up mutating policies, unless these are among the samples. */
export function servedSuites(
  suites: readonly Suite[],
  samples: readonly Sample[],
): readonly Suite[] {
  const resource = 'mutatingadmissionpolicies';
  if (samples.some((sample) => sample.resource === resource)) return suites;
  return suites.filter(({ setup }) => !setup.some(({ path }) => path.endsWith(`/${resource}`)));
}

function candidates(sample: Sample, target: Target, seed: string): readonly Candidate[] {
  if (target !== 'create' && sample.isDryRunOnly) return [];
  if (target === 'status' && sample.status === undefined) return [];
  const fields =
    target === 'status'
      ? { status: sample.status }
      : withoutFields(sample.object, 'apiVersion', 'kind');
  // An update under another name fails before it reaches any rule of the kind.
  const mutations = mutationsOf(fields).filter(
    ({ name }) => target === 'create' || !/^metadata(\.name)? /.test(name),
  );
  return mutations.map(({ name: change, ...mutation }) => {
    const random = new SeededRandom(`${seed} ${sample.name} ${target} ${change}`);
    const verb = target === 'create' ? 'post' : random.pick(UPDATE_VERBS);
    const name = `${sample.name}: ${verb}, ${change}`;
    return { name, sample, target, verb, mutation, rank: random.unit() };
  });
}

function setupOf(sample: Sample, target: Target): readonly Step[] {
  if (target === 'create') return sample.prerequisites;
  return storeSample(sample, target === 'status' ? sample.status : undefined);
}

function stepOf({ sample, target, verb, mutation }: Candidate): Step {
  const object = target === 'status' ? { ...sample.object, status: sample.status } : sample.object;
  const path = `${sample.objectPath}${target === 'status' ? '/status' : ''}?dryRun=All`;
  const body = mutate(object, mutation) ?? null;
  if (verb === 'post') return { method: 'POST', path: `${sample.collectionPath}?dryRun=All`, body };
  if (verb === 'put') return { method: 'PUT', path, edit: mutation };
  const patch = { method: 'PATCH', path, headers: PATCH_HEADERS[verb] };
  if (verb === 'apply') return { ...patch, path: `${path}&fieldManager=a&force=true`, body };
  if (verb === 'json') return { ...patch, body: asJsonPatch(mutation) };
  return { ...patch, body: asMergePatch(object, mutation) };
}
