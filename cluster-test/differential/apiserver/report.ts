/** The text of a run's result: differences grouped by their likely cause, then the totals. */
import { ABSENT } from './compare';
import { isUnexplained, type CaseResult, type Finding } from './run';

const LINE_LENGTH_MAX = 260;

interface Group {
  readonly caseNames: Set<string>;
  readonly example: Finding;
}

/** One paragraph for each group of the selected findings, with the first of them as an example. */
export function describeGroups(
  results: readonly CaseResult[],
  isSelected: (finding: Finding) => boolean,
): readonly string[] {
  const groups = new Map<string, Group>();
  for (const { name, findings } of results) {
    for (const finding of findings.filter(isSelected)) {
      const key = groupKey(finding);
      const group = groups.get(key) ?? { caseNames: new Set(), example: finding };
      group.caseNames.add(name);
      groups.set(key, group);
    }
  }
  return [...groups].map(([key, { caseNames, example }]) => {
    const names = [...caseNames];
    const samples = new Set(names.map((name) => name.replace(/:.*/, '')));
    const lines = [
      `${names.length} x ${key}${samples.size > 1 ? ` (${[...samples].join(' ')})` : ''}`,
      `  ${names[0] ?? ''}${example.step > 0 ? `, step ${example.step}` : ''}`,
      `  keelson:   ${example.keelson}`,
      `  reference: ${example.reference}`,
    ];
    return lines.map(shorten).join('\n');
  });
}

/** Leaves out what varies between occurrences of one cause: indexes, values, list wrappers. */
export function groupKey({ aspect, at, keelson, reference }: Finding): string {
  const place = at
    .replace(/^(\[\d+\]\.object|\.items\[\d+\]|\.rows\[\d+\]\.object)(?=\.)/, '')
    .replace(/managedFields\.\(.*?\)/, 'managedFields[]')
    .replace(/(?<!cells|columnDefinitions)\[[^\]]*\]/g, '[]')
    .replace(/\\".*?\\"/g, '"…"');
  if (keelson === ABSENT) return `${aspect}: missing ${place}`;
  return reference === ABSENT ? `${aspect}: extra ${place}` : `${aspect}: ${place}`;
}

function shorten(line: string): string {
  return line.replace(/(.)\1{20,}/g, '$1$1$1…').slice(0, LINE_LENGTH_MAX);
}

/** How many cases used each allowance, and the totals. */
export function describeTotals(results: readonly CaseResult[]): readonly string[] {
  const count = (test: (finding: Finding) => boolean): number =>
    results.filter(({ findings }) => findings.some(test)).length;
  const reasons = new Set(
    results.flatMap(({ findings }) => findings.flatMap(({ allowance }) => allowance ?? [])),
  );
  const rejected = results.filter(({ isRejected }) => isRejected).length;
  const inCode = count((each) => isUnexplained(each) && each.aspect === 'code');
  return [
    ...[...reasons].map((why) => `allowed, ${count((each) => each.allowance === why)} x ${why}`),
    `${results.length} cases, ${rejected} of them rejected by kube-apiserver`,
    `${count(({ aspect }) => aspect === 'wording')} differ in wording`,
    `${count(({ allowance }) => allowance !== undefined)} have an allowed difference`,
    `${count(isUnexplained)} have an unexplained difference, ${inCode} of them in the status code`,
  ];
}
