/** A scenario as it was read from its file. docs/kubernetes/explore.md describes the format. */
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Manifest } from '../../manifests/manifest';
import type { PodRuleSpec } from '../../../workloads';

/** One object, with its resource as a user types it. */
export interface StepTarget {
  readonly resource: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** What a `wait` step waits for. */
export type WaitCondition =
  | { readonly kind: 'deleted' }
  | { readonly kind: 'fields'; readonly fields: JsonObject }
  | { readonly kind: 'condition'; readonly type: string; readonly status: string };

/** What a step does. */
export type StepAction =
  | { readonly kind: 'apply'; readonly manifests: readonly Manifest[] }
  | {
      readonly kind: 'patch';
      readonly target: StepTarget;
      readonly patch: JsonObject;
      readonly subresource: string | undefined;
    }
  | { readonly kind: 'delete'; readonly targets: readonly (StepTarget | Manifest)[] }
  | { readonly kind: 'wait'; readonly target: StepTarget; readonly until: WaitCondition }
  | { readonly kind: 'run'; readonly script: string }
  /** Without a rule, it removes all rules. */
  | { readonly kind: 'podRule'; readonly rule: PodRuleSpec | undefined };

/** An action of the administrator. */
export type Step = StepAction & {
  /** From 1. Step 0 is the start of the operator. */
  readonly number: number;
  /** The step's name, or else a description such as `apply site.yaml`. */
  readonly title: string;
  /** `file:line`. */
  readonly location: string;
  /** Replaces the scenario's timeout. */
  readonly timeoutMs: number | undefined;
};

/** A scenario's waits. All but the timeout count idle time only, to hold on a loaded machine. */
export interface Timing {
  /** After this long without activity, the operator is quiet. */
  readonly quietMs: number;
  /** How long a quiet operator is given to correct a wrong state. */
  readonly patienceMs: number;
  /** Added to the patience in the replay that confirms a failure. */
  readonly retryDelayMs: number;
  /** The limit on one step, in real time. The waits above do not use it up. */
  readonly timeoutMs: number;
}

/** How to tell that the operator has started: a URL that answers, or a script for `sh -e`. */
export type Readiness =
  | { readonly kind: 'url'; readonly url: string }
  | { readonly kind: 'command'; readonly script: string };

/** A validated scenario. */
export interface Scenario {
  readonly file: string;
  readonly features: {
    readonly kubernetesVersion: string;
    readonly featureGates: Readonly<Record<string, boolean>>;
  };
  readonly manifests: readonly Manifest[];
  readonly workloads: boolean | readonly string[];
  readonly controllers: boolean | readonly string[];
  /** By image: a program and its arguments, with absolute paths. Empty if none is mapped. */
  readonly images: Readonly<Record<string, readonly string[]>>;
  /** Each as `[NAME=]FILE`, relative to the scenario. */
  readonly imageArchives?: readonly string[];
  readonly unknownImages?: 'simulate' | 'fail';
  readonly imageLevel?: 'isolated' | 'shared';
  /** Once the archives are loaded: the full names of the operator's images in them. */
  readonly loadedImages?: readonly string[];
  /** Once the archives are loaded: the full names of the images that are not the operator's. */
  readonly operandImages?: readonly string[];
  /** Where the operator serves the webhooks of the manifests; undefined if it does not. */
  readonly webhooks: { readonly host?: string; readonly port?: number } | undefined;
  readonly ready: Readiness | undefined;
  /** The operator's identity. Without one, it has all permissions. */
  readonly serviceAccount: { readonly namespace: string; readonly name: string } | undefined;
  /** Kinds and fields, such as `Pod` and `Site.status.lastSync`. */
  readonly ignore: ReadonlySet<string>;
  /** The ignored kinds that the operator or a `run` step has yet to install. */
  readonly unknownKinds: readonly { readonly kind: string; readonly location: string }[];
  readonly timing: Timing;
  readonly steps: readonly Step[];
}

/** `step 2 (apply site.yaml)`, or `the start`. */
export function describeStep({ steps }: Pick<Scenario, 'steps'>, number: number): string {
  const step = steps.find((each) => each.number === number);
  return step === undefined ? 'the start' : `step ${number} (${step.title})`;
}

/** The limit on a step, or on the start. */
export function timeoutOfStep({ steps, timing }: Scenario, number: number): number {
  return steps.find((each) => each.number === number)?.timeoutMs ?? timing.timeoutMs;
}
