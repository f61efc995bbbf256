/** The form of one check of a Pod Security Standard. */
import type { CheckedPod } from './pod';

/** Why a pod is rejected: a short reason, and the details. */
export interface Violation {
  readonly reason: string;
  readonly detail: string;
}

/** Checks a pod; undefined if it passes. */
export type Judge = (pod: CheckedPod) => Violation | undefined;

/** A versioned check: each implementation applies from a minor version of Kubernetes on. */
export interface Check {
  readonly id: string;
  readonly since: readonly (readonly [minor: number, judge: Judge])[];
  /** The baseline check that this one supersedes. */
  readonly replaces?: string;
}
