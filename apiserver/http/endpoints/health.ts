/** Runs the checks behind `/healthz`, `/livez` and `/readyz` (K64). */
import {
  healthAnswer,
  healthQuestion,
  type HealthFinding,
  type HealthPath,
} from '../../../base/health';
import type { ApiResponse } from '../../machinery/api-handler';
import { textResponse } from '../encoding/respond';

/** A named health check. `check` resolves with the problem, or undefined if healthy. */
export interface HealthCheck {
  readonly name: string;
  /** The health paths that run this check. */
  readonly paths: readonly HealthPath[];
  /** See `HealthFinding.isWarning`. */
  readonly isWarning?: boolean;
  check(): Promise<string | undefined>;
}

/** Whether a path is a health probe. */
export function isProbe(path: string): boolean {
  return /^\/(healthz|livez|readyz)(\/|$)/.test(path);
}

/** Serves a health path. Returns undefined for any other path, or for an unknown check. */
export async function answerHealth(
  checks: readonly HealthCheck[],
  path: string,
  query: URLSearchParams,
): Promise<ApiResponse | undefined> {
  const question = healthQuestion(path, query);
  if (question === undefined) return undefined;
  const findings: HealthFinding[] = [];
  for (const check of checks) {
    const { name, paths, isWarning = false } = check;
    if (!paths.includes(question.path) || (question.name ?? name) !== name) continue;
    const problem = question.excluded.has(name) ? undefined : await check.check();
    findings.push({ name, problem, isWarning });
  }
  const answer = healthAnswer(question, findings);
  return answer && textResponse(answer.status, answer.text);
}
