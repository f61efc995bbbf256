/** Decides whether a search passes. */
import type { ExploreReport, PlanStatus } from './report';

const NO_VERDICT: readonly PlanStatus[] = ['skipped', 'unreached', 'unstable', 'unconfirmed'];

/** Whether the plan shows neither that the operator recovers nor that it fails. */
export function lacksVerdict({ status }: { readonly status: PlanStatus }): boolean {
  return NO_VERDICT.includes(status);
}

/** Why a search without findings is no pass; undefined if it is one. */
export function whyInconclusive({ findings, plans, stopped }: ExploreReport): string | undefined {
  if (findings.length > 0) return undefined;
  if (stopped !== undefined) return 'The search has no result, because most plans were unstable.';
  if (plans.length === 0) return 'Nothing was tested: the scenario has none of the selected plans.';
  if (!plans.every(lacksVerdict)) return undefined;
  const statuses = [...new Set(plans.map(({ status }) => status))].join(' or ');
  return `Nothing was tested: every plan was ${statuses}.`;
}

/** 1 for findings, and 2 if the search was inconclusive. */
export function exitCodeFor(report: ExploreReport): 0 | 1 | 2 {
  if (report.findings.length > 0) return 1;
  return whyInconclusive(report) === undefined ? 0 : 2;
}
