/** Turns the TAP output of one test file into a count of tests and a list of failures. */
import { Parser, type Result } from 'tap-parser';
import { stringify } from 'yaml';

/** A failed assertion, or a fault of the whole file. */
export interface Failure {
  /** The names from the outermost test down to the assertion. */
  readonly name: string;
  readonly details: string;
}

/** The outcome of one file. A test is a `t.test` block that has no other inside it. */
export interface TestCounts {
  passed: number;
  failed: number;
  /** The name of each skipped test, with the reason. */
  readonly skipped: string[];
  readonly failures: Failure[];
}

/**
 * Counts the tests in `output`. `exitError` says how the process ended if not with code 0. A file
 * that crashes, stops early or has no test counts as a failed test.
 */
export function countTests(output: string, exitError?: string): TestCounts {
  const counts: TestCounts = { passed: 0, failed: 0, skipped: [], failures: [] };
  const parser = new Parser();
  observe(parser, [], counts);
  parser.end(output);
  if (counts.failed > 0) return counts;

  const isEmpty = counts.passed + counts.skipped.length === 0;
  const outputError = parser.ok ? undefined : 'the file did not finish its tests';
  const name = exitError ?? outputError ?? (isEmpty ? 'the file has no test' : undefined);
  if (name !== undefined) {
    counts.failed += 1;
    counts.failures.push({ name, details: output.split('\n').slice(-20).join('\n') });
  }
  return counts;
}

function observe(parser: Parser, names: readonly string[], counts: TestCounts): void {
  let hasSubtests = false;
  let hasFailed = false;
  /** Set while a subtest runs: the next result of this parser is that subtest's summary. */
  let failedBeforeSubtest: number | undefined;

  parser.on('child', (child: Parser) => {
    hasSubtests = true;
    failedBeforeSubtest = counts.failed;
    observe(child, [...names, child.name], counts);
  });
  parser.on('assert', (result: Result) => {
    const isReported = failedBeforeSubtest !== undefined && counts.failed > failedBeforeSubtest;
    failedBeforeSubtest = undefined;
    const name = [...names, result.name].join(' > ');
    const skip = result.skip || result.todo;
    if (skip) {
      counts.skipped.push(skip === true ? name : `${name}: ${skip}`);
    } else if (!result.ok && !isReported) {
      if (!hasFailed) counts.failed += 1;
      hasFailed = true;
      counts.failures.push({ name, details: detailsOf(result) });
    }
  });
  parser.on('complete', () => {
    if (names.length > 0 && !hasSubtests && parser.ok) counts.passed += 1;
  });
}

/** tap's diagnostics, without the source excerpt and the location that the stack repeats. */
function detailsOf(result: Result): string {
  const diagnostics = result.diag as Record<string, unknown> | null;
  if (diagnostics === null) return '';
  const at = diagnostics['stack'] === undefined ? formatLocation(diagnostics['at']) : undefined;
  return stringify({ ...diagnostics, at, source: undefined }, { lineWidth: 0 });
}

function formatLocation(at: unknown): string | undefined {
  if (typeof at !== 'object' || at === null) return undefined;
  const { fileName, lineNumber, columnNumber } = at as Record<string, unknown>;
  return [fileName, lineNumber, columnNumber].map(String).join(':');
}
