/** Describes the results of the generated sequences. */
import { groupKey } from '../report';
import { isUnexplained, type Finding } from '../run';
import type { SequenceResult } from './run';
import { describeStep, type Sequence } from './sequence';

const LINE_LENGTH_MAX = 400;

interface Occurrence {
  readonly result: SequenceResult;
  readonly finding: Finding;
}

/** One paragraph for each group of unexplained findings, with the shortest sequence that has it. */
export function describeDifferences(
  results: readonly SequenceResult[],
  findingsOf = (result: SequenceResult): readonly Finding[] => result.findings,
): readonly string[] {
  const groups = new Map<string, Occurrence[]>();
  for (const result of results) {
    for (const finding of findingsOf(result).filter(isUnexplained)) {
      const key = `${groupKey(finding)}${shapeOf(finding)}`;
      groups.getOrInsert(key, []).push({ result, finding });
    }
  }
  return [...groups]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([key, group]) => describeGroup(key, group));
}

/** The words of the messages, without names and values, where those tell two causes apart. */
function shapeOf({ aspect, keelson, reference }: Finding): string {
  if (aspect !== 'code' && aspect !== 'message') return '';
  const message = reference === 'accepted' ? keelson : reference;
  return ` ${message
    .replace(/\S*[^\sa-z:,]\S*/g, '')
    .replace(/\s+/g, ' ')
    .slice(0, 60)}`;
}

function describeGroup(key: string, group: readonly Occurrence[]): string {
  const samples = new Set(group.map(({ result }) => result.sequence.target.name));
  const { result, finding } = group.reduce((a, b) => (b.finding.step < a.finding.step ? b : a));
  const lines = [
    `${group.length} x ${key} (${[...samples].slice(0, 8).join(' ')})`,
    `  ${result.sequence.name}`,
    ...stepsOf(result.sequence, result.reached).slice(0, finding.step + 1),
    `  keelson:   ${finding.keelson}`,
    `  reference: ${finding.reference}`,
  ];
  return lines.map((line) => line.slice(0, LINE_LENGTH_MAX)).join('\n');
}

function stepsOf({ steps }: Sequence, reached: readonly string[]): readonly string[] {
  return steps.map((step, i) => `    ${i} ${describeStep(step)} [${reached[i] ?? ''}]`);
}

/** How many compared requests met each state of their object, and were accepted there. */
export function countStates(
  results: readonly SequenceResult[],
): ReadonlyMap<string, { accepted: number; rejected: number }> {
  const counts = new Map<string, { accepted: number; rejected: number }>();
  for (const { reached, comparedSteps } of results) {
    for (const each of reached.slice(0, comparedSteps).filter((text) => text !== '')) {
      const [state = '', code] = each.split(' ');
      const count = counts.getOrInsert(state, { accepted: 0, rejected: 0 });
      count[Number(code) < 400 ? 'accepted' : 'rejected'] += 1;
    }
  }
  return counts;
}

/** How many sequences used each allowance, the states that were reached, and the totals. */
export function describeTotals(results: readonly SequenceResult[]): readonly string[] {
  const count = (test: (finding: Finding) => boolean): number =>
    results.filter(({ findings }) => findings.some(test)).length;
  const reasons = new Set(
    results.flatMap(({ findings }) => findings.flatMap(({ allowance }) => allowance ?? [])),
  );
  const cut = results.filter((each) => each.comparedSteps < each.sequence.steps.length);
  const unconfirmed = results.filter((each) => each.unconfirmed.length > 0);
  return [
    ...describeDifferences(unconfirmed, (each) => each.unconfirmed).map((text) => `once: ${text}`),
    ...[...reasons].map((why) => `allowed, ${count((each) => each.allowance === why)} x ${why}`),
    ...[...countStates(results)].map(
      ([state, { accepted, rejected }]) => `${state}: ${accepted} accepted, ${rejected} rejected`,
    ),
    `${results.length} sequences, ${cut.length} of them compared only until their objects differ`,
    `${unconfirmed.length} differ in the first attempt only`,
    `${count(isUnexplained)} have an unexplained difference`,
  ];
}
