/** Reads the package's alert rules and dashboard. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { packageRoot } from '../../../base/node/package-info';

/** The package's folder. */
export const SHIPPED = join(packageRoot(), 'monitoring');

/** An entry of a rule file. */
export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** The rules of all groups, in order. */
export function shippedRules(): readonly AlertRule[] {
  const text = readFileSync(join(SHIPPED, 'alerts.yaml'), 'utf8');
  return (parse(text) as { groups: { rules: AlertRule[] }[] }).groups.flatMap(({ rules }) => rules);
}

/** The queries of all panels, with Grafana's variables in them. */
export function panelQueries(): readonly string[] {
  const text = readFileSync(join(SHIPPED, 'dashboard.json'), 'utf8');
  const { panels } = JSON.parse(text) as { panels: { targets?: { expr: string }[] }[] };
  return panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
}
