/** What the growth mode measures: scenes that grow in one dimension, and the jobs done in them. */
import type { Cost } from './costs';

/** How many times the usual size the large one is. */
export const GROWTH = 10;

/** A running product behind one of its interfaces. */
export interface Subject {
  /** What its processes have used. */
  readonly cost: Cost;
  close(): Promise<unknown>;
}

type Step<S, Result = unknown> = (subject: S, size: number) => Promise<Result>;

/** One row of the table. It leaves the scene at the size that it found. */
export type Job<S> = {
  /** The factor of CPU time that the large size justifies. */
  readonly needs: number;
} & ({ readonly run: Step<S> } | { readonly prepare: Step<S, () => Promise<unknown>> });

/** Things of one kind, and the jobs that are measured among them. */
export interface Scene<S> {
  /** What the size counts. */
  readonly things: string;
  /** The usual size. */
  readonly size: number;
  /** For the server. */
  readonly flags?: readonly string[];
  /** Runs optimized code, as users do. For a scene that warms it up, or measures cold starts. */
  readonly isOptimized?: boolean;
  readonly setUp?: (subject: S) => Promise<unknown>;
  /** Adds the thing with this index. Without it, only the jobs depend on the size. */
  readonly add?: Step<S>;
  readonly jobs: Readonly<Record<string, Job<S>>>;
}

/** A job whose cost should not depend on the size. */
export function constant<S>(run: Step<S>): Job<S> {
  return { needs: 1, run };
}

/** A job that handles every thing once. */
export function linear<S>(run: Step<S>): Job<S> {
  return { needs: GROWTH, run };
}

/** A linear job that uses its things up. Only the function that `prepare` returns is measured. */
export function consuming<S>(prepare: Step<S, () => Promise<unknown>>): Job<S> {
  return { needs: GROWTH, prepare };
}

/** One item for each index. */
export function times<Item>(length: number, make: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => make(index));
}

let names = 0;

/** A name that no earlier call has returned. */
export function freshName(): string {
  return `fresh${++names}`;
}

/** Fails the row if a job has not done its work, which would look like good growth. */
export function expectCount(actual: number | undefined, expected: number): void {
  if (actual !== expected) throw new Error(`Expected ${expected} results, but got ${actual}`);
}
