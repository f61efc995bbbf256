/** What happened in one run of a scenario. */
import type { Finding, LoggedRequest } from '../../../apiserver/workbench-surface';
import type { KubernetesObject } from '../../../apiserver/machinery/object';

/** One write to the store. Objects are in their stored version. */
export interface ObjectChange {
  readonly revision: number;
  readonly step: number;
  /** The object's key in the store. */
  readonly key: string;
  /** The resource with its group, such as `deployments.apps`. */
  readonly resource: string;
  /** Undefined for a creation. */
  readonly previous: KubernetesObject | undefined;
  /** Undefined for a removal. */
  readonly current: KubernetesObject | undefined;
}

/** Something that went wrong. Equal `signature`s suggest the same cause. */
export interface Symptom {
  readonly type: 'objects' | 'field' | 'creates' | 'deletes' | 'step' | 'exit' | 'busy' | 'finding';
  readonly message: string;
  readonly signature: string;
  /** The object that differs. A `*` in its name stands for a generated part. */
  readonly object?: { readonly kind: string; readonly namespace: string; readonly name: string };
  /** The last output of the operator or the step, or the evidence of a finding. */
  readonly details?: readonly string[];
}

/** A line of a run's timeline. */
export interface TimelineEntry {
  readonly actor: 'step' | 'operator' | 'keelson';
  readonly text: string;
  /** Set on a request that a fault hit. */
  readonly isDisturbed?: boolean;
}

/** One run. Leases, Events, IPAddresses and ignored kinds are left out. */
export interface Recording {
  readonly changes: readonly ObjectChange[];
  /** The requests that stored something, by the revision that they wrote. */
  readonly operatorWrites: ReadonlyMap<number, LoggedRequest>;
  readonly stepWrites: ReadonlySet<number>;
  /** The resources that the operator watched at the end of each step. */
  readonly watched: ReadonlyMap<number, ReadonlySet<string>>;
  /** How long each step's action took. */
  readonly durationsMs: ReadonlyMap<number, number>;
  /** By step: the longest idle time after its action that a write of the operator ended. */
  readonly pausesMs: ReadonlyMap<number, number>;
  readonly timeline: readonly TimelineEntry[];
  /** The findings about the operator that the scenario does not ignore. */
  readonly findings: readonly Finding[];
  /** The longest time in which nothing happened. */
  readonly longestIdleMs: number;
  readonly wasDisturbed: boolean;
  readonly isReplay: boolean;
  /** The step in which the run ended. */
  readonly lastStep: number;
  /** Why it ended early; empty if it did not. */
  readonly symptoms: readonly Symptom[];
  /** By step: how it differed from the baseline while it was undisturbed. It went on regardless. */
  readonly differences: ReadonlyMap<number, readonly Symptom[]>;
  /** The operator's last lines. */
  readonly output: readonly string[];
}

/** What has happened by the end of the operator's first start. */
export interface StartUp extends Pick<Recording, 'changes' | 'operatorWrites'> {
  /** The paths of the Leases that it has written. */
  readonly leases: ReadonlySet<string>;
}

/** The latest known state of the changed object. */
export function objectOf({ previous, current }: ObjectChange): KubernetesObject {
  return (current ?? previous) as KubernetesObject;
}
