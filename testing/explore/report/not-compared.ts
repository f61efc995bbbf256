/** Says what a search did not compare, so that a pass claims no more than it shows. */
import type { Baseline } from '../model/baseline';
import type { ExploreReport, NotCompared } from './report';

const REASONS: Readonly<Record<NotCompared['reason'], string>> = {
  varies: 'differs between clean runs',
  ignored: 'ignored by the scenario',
  operator: "the operator's own, with its Pods and endpoints",
};

/** What the report says about the clean runs. */
export function baselineSummary(baseline: Baseline): ExploreReport['baseline'] {
  const { runs, variations, unstable, scenarioIgnores, operatorWorkloads } = baseline;
  const kindOf = (text: string): string => /^\w*/.exec(text)?.[0] ?? '';
  const fieldOf = (path: string): string => path.replace(/^\w*\.?/, '');
  const notCompared: readonly NotCompared[] = [
    ...[...variations].map(([object, { paths }]) => ({
      kind: kindOf(object),
      object,
      fields: paths.map(fieldOf),
      reason: 'varies' as const,
    })),
    ...[...scenarioIgnores].map((path) => ({
      kind: kindOf(path),
      fields: [fieldOf(path)].filter((field) => field !== ''),
      reason: 'ignored' as const,
    })),
    ...operatorWorkloads.map((object) => ({
      kind: kindOf(object),
      object,
      fields: [],
      reason: 'operator' as const,
    })),
  ];
  const varying = [...new Set([...variations.values()].flatMap(({ paths }) => paths))].sort();
  return { runs: runs.length, varying, unstable: [...unstable.values()], notCompared };
}

/** One line for the objects of a kind that share their fields and reason. */
export function notComparedLines(items: readonly NotCompared[]): readonly string[] {
  const groups = new Map<string, readonly [NotCompared, ...NotCompared[]]>();
  for (const item of items) {
    const key = JSON.stringify([item.kind, item.fields, item.reason]);
    const group = groups.get(key);
    groups.set(key, group === undefined ? [item] : [...group, item]);
  }
  return [...groups.values()].map(([{ kind, object = kind, fields, reason }, ...others]) => {
    const subject = others.length === 0 ? object : `${object} and ${others.length} more`;
    return `${subject}${fields.length === 0 ? '' : `: ${listFields(fields)}`} (${REASONS[reason]})`;
  });
}

/** Fields that differ only in an item of a list are written once, with `[*]`. */
function listFields(fields: readonly string[]): string {
  const general = (field: string): string => field.replace(/\[[^\]]*\]/g, '[*]');
  const names = fields.map((field) =>
    fields.some((other) => other !== field && general(other) === general(field))
      ? general(field)
      : field,
  );
  return [...new Set(names)].join(', ');
}
