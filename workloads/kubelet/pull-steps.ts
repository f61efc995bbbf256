/**
 * What a container does about its images before each run. Pure.
 *
 *     pull ──> pulling ──> pulled
 *      ▲          └──> ErrImagePull ──> ImagePullBackOff ─┐
 *      └──────────────────────────────────────────────────┘
 */
import { backoff } from '../../base/backoff';
import { normal } from '../notices';
import type { PullAttempt } from './process-view';
import type { SimulatedContainer } from './simulated-container';
import { hasFailedPull, pullProblem, type StartProblem } from './start-problems';

/** Why a run cannot begin yet. */
export type PullWait =
  | { readonly kind: 'pull' | 'pulling' }
  | { readonly kind: 'failed'; readonly problem: StartProblem; readonly dueMs: number };

/** A kubelet shows the error until its next sync, which is long enough for a script to see it. */
const ERROR_SHOWN_MS = 2_000;
const BACKOFF_MS = { first: 10_000, max: 300_000 };

/** Undefined if the run with this count has the images that it needs. */
export function pullWait(
  container: SimulatedContainer,
  restartCount: number,
  nowMs: number,
): PullWait | undefined {
  const attempt = attemptFor(container, restartCount);
  const wanted = container.process?.pulls?.wanted ?? [];
  if (attempt?.kind === 'pulling') return { kind: 'pulling' };
  if (attempt?.kind === 'pulled' || wanted.length === 0) return undefined;
  if (attempt === undefined || !wanted.includes(attempt.image)) return { kind: 'pull' };
  const { image, cause, atMs, failures } = attempt;
  const retryMs = atMs + backoff(BACKOFF_MS, failures - 1);
  const isError = nowMs < atMs + ERROR_SHOWN_MS || !hasFailedPull(container);
  if (!isError && nowMs >= retryMs) return { kind: 'pull' };
  return {
    kind: 'failed',
    problem: pullProblem(isError ? 'ErrImagePull' : 'ImagePullBackOff', image, cause),
    dueMs: isError ? Math.max(nowMs, atMs + ERROR_SHOWN_MS) : retryMs,
  };
}

/** The Event of a run that begins, unless a pull for that run has had its own. */
export function presenceEvents(
  container: SimulatedContainer,
  image: string,
  restartCount: number,
): StartProblem['events'] {
  const attempt = attemptFor(container, restartCount);
  if (attempt?.kind === 'pulled' && attempt.images.includes(image)) return [];
  return [normal('Pulled', `Container image "${image}" already present on machine`)];
}

function attemptFor(container: SimulatedContainer, restartCount: number): PullAttempt | undefined {
  const attempt = container.process?.pulls?.attempt;
  return attempt?.restartCount === restartCount ? attempt : undefined;
}
