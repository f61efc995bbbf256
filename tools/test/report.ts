/** What a test run prints. */
import type { FileResult } from './run-file';
import { toSourcePositions } from './source-positions';

const SLOWEST_FILES = 10;
const FAILURES_SHOWN_PER_FILE = 10;
/** How tap gives the reason for a test that `--grep` left out. */
const FILTERED_OUT = ': filter: /';

/** One line for a finished file, followed by the details of its first failures. */
export function formatFile(result: FileResult): string {
  const heading = `${result.file} (${result.seconds.toFixed(1)} s)`;
  if (result.failed === 0) return `ok     ${heading}`;
  const failures = result.failures
    .slice(0, FAILURES_SHOWN_PER_FILE)
    .map(({ name, details }) => `${name}\n${indent(details)}`);
  const output = toSourcePositions([...failures, result.stderr].join('\n'));
  return `FAILED ${heading}\n${indent(output)}`;
}

/** The slowest files, what was skipped and what failed. The last line has the totals. */
export function formatSummary(results: readonly FileResult[]): string {
  const slowest = results
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, SLOWEST_FILES)
    .map((each) => `${column(each.seconds)} ${column(each.cpuSeconds)}  ${each.file}`);
  const skipped = results
    .flatMap((each) => each.skipped.map((name) => `${each.file} > ${name}`))
    .filter((name) => !name.includes(FILTERED_OUT));
  const failures = results.flatMap((each) =>
    each.failures.map(({ name }) => `${each.file} > ${name}`),
  );
  const total = (count: 'passed' | 'failed'): number =>
    results.reduce((sum, result) => sum + result[count], 0);
  return [
    ...section('Slowest files, with their wall and CPU time:', results.length > 1 ? slowest : []),
    ...section('Skipped:', skipped),
    ...section('Failed (full output is in .tap/results/):', failures),
    `\n${total('passed')} passed, ${total('failed')} failed, ${skipped.length} skipped`,
  ].join('\n');
}

function column(seconds: number): string {
  return `${seconds.toFixed(1).padStart(6)} s`;
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`\n${title}`, ...lines.map(indent)];
}

function indent(text: string): string {
  return text.trimEnd().replace(/^/gm, '  ');
}
