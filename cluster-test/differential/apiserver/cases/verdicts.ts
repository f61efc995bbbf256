/**
 * Loads `verdicts/*.yaml`: by sample, merge patches with the response of the latest Kubernetes.
 * `verdicts.test.ts` holds keelson to them without a real server, and every sweep sends them to
 * the real one. They cover rules that no mutation of a single field reaches.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import {
  isAtLeast,
  KUBERNETES_VERSIONS,
  type KubernetesVersion,
} from '../../../../apiserver/features';
import { applyMergePatch } from '../../../../apiserver/machinery/merge-patch';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { packageRoot } from '../../../../base/node/package-info';
import type { Case, Step, Suite } from './case';
import { storeSample, type Sample } from './samples';

/** A patch, in one of `create`, `update` and `status`, and the response to expect. */
export interface Verdict extends Expectation {
  readonly create?: JsonObject;
  readonly update?: JsonObject;
  readonly status?: JsonObject;
  /** By the version that changed the response: what to expect of earlier ones. */
  readonly before?: Readonly<Partial<Record<KubernetesVersion, Expectation>>>;
}

/** What a response is checked for. */
export interface Expectation {
  /** All causes of the 422, as `field reason`. Without them the request succeeds. */
  readonly causes?: readonly string[];
  /** A part of one warning. */
  readonly warning?: string;
  /** A text that no warning has. */
  readonly noWarning?: string;
  /** A merge patch that leaves the response as it is. */
  readonly result?: JsonObject;
}

/** A suite whose cases carry their expectations. */
export interface VerdictSuite extends Suite {
  readonly cases: readonly (Case & Verdict)[];
}

const DIRECTORY = join(packageRoot(), 'cluster-test/differential/apiserver/verdicts');

/** All verdicts, by sample name. */
export function readVerdicts(): ReadonlyMap<string, readonly Verdict[]> {
  const texts = readdirSync(DIRECTORY).map((file) => readFileSync(join(DIRECTORY, file), 'utf8'));
  const verdicts = new Map<string, readonly Verdict[]>();
  for (const text of texts) {
    for (const [sample, list] of Object.entries(parse(text) as Record<string, Verdict[]>)) {
      verdicts.set(sample, [...(verdicts.get(sample) ?? []), ...list]);
    }
  }
  return verdicts;
}

/** What to expect of one version. */
export function expectationIn(verdict: Verdict, version: KubernetesVersion): Expectation {
  const later = KUBERNETES_VERSIONS.filter((each) => !isAtLeast(version, each));
  return later.map((each) => verdict.before?.[each]).find(Boolean) ?? verdict;
}

/** The verdicts on these samples. Updates start from the sample with its status. */
export function verdictSuites(samples: readonly Sample[]): readonly VerdictSuite[] {
  const verdicts = readVerdicts();
  return samples.flatMap((sample) => {
    const cases = (verdicts.get(sample.name) ?? []).map((verdict) => {
      const { create, update, status } = verdict;
      const name = `${sample.name}: verdict ${JSON.stringify({ create, update, status })}`;
      return { ...verdict, name, steps: [stepOf(sample, verdict)] };
    });
    return [
      {
        name: `${sample.name}: create verdicts`,
        setup: sample.prerequisites,
        cases: cases.filter(({ create }) => create),
      },
      {
        name: `${sample.name}: update verdicts`,
        setup: storeSample(sample, sample.status),
        cases: cases.filter(({ create }) => !create),
      },
    ].filter((suite) => suite.cases.length > 0);
  });
}

function stepOf(
  { collectionPath, objectPath, object }: Sample,
  { create, update, status }: Verdict,
): Step {
  if (create)
    return {
      method: 'POST',
      path: `${collectionPath}?dryRun=All`,
      body: applyMergePatch(object, create),
    };
  if (update) return { method: 'PATCH', path: `${objectPath}?dryRun=All`, body: update };
  return { method: 'PATCH', path: `${objectPath}/status?dryRun=All`, body: { status } };
}
