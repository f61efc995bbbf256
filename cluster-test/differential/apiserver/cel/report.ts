/** The output of a comparison of CEL expressions. */
import type { Evaluation } from './batch';
import { isUnexplained, type ExpressionResult } from './compare';

/** Each unexplained difference, the shortest expression first; optionally those of wording too. */
export function describeDifferences(
  results: readonly ExpressionResult[],
  { hasWording = false } = {},
): readonly string[] {
  const shown = (outcome: Evaluation | undefined): string =>
    `${outcome?.kind ?? 'nothing'} ${JSON.stringify(outcome?.text ?? '')}`;
  return results
    .toSorted((a, b) => a.expression.length - b.expression.length)
    .flatMap(({ site, expression, difference }) => {
      if (!difference || !(isUnexplained(difference) || (hasWording && difference.isWording)))
        return [];
      const { operation, keelson, reference, isWording } = difference;
      const heading = `${site} (${operation}${isWording ? ', wording' : ''}): ${expression}`;
      return [`${heading}\n  keelson:   ${shown(keelson)}\n  reference: ${shown(reference)}`];
    });
}

/** The counts by site, by kube-apiserver's verdict and by the result of the comparison. */
export function describeTotals(results: readonly ExpressionResult[]): readonly string[] {
  const count = (labelOf: (result: ExpressionResult) => string): readonly string[] => {
    const counts = new Map<string, number>();
    for (const label of results.map(labelOf)) counts.set(label, (counts.get(label) ?? 0) + 1);
    return [...counts].sort().map(([label, n]) => `${String(n).padStart(7)}  ${label}`);
  };
  return [
    `${results.length} CEL expressions`,
    ...count(({ site }) => `sent as a ${site}`),
    ...count(({ outcomes }) => {
      if ('write' in outcomes) return 'kube-apiserver: rejected when written';
      const hasValue = Object.values(outcomes).some(({ kind }) => kind === 'value');
      return `kube-apiserver: ${hasValue ? 'a value in some operation' : 'an error in every operation'}`;
    }),
    ...count(({ difference }) => {
      if (difference === undefined) return 'the same';
      if (difference.isWording) return 'the same, with another error text';
      return difference.allowance === undefined
        ? 'UNEXPLAINED'
        : `allowed: ${difference.allowance}`;
    }),
  ];
}
