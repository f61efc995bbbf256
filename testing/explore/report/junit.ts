/** The report as JUnit XML: one test case for each plan, and one for the clean runs. */
import { escapeLines } from '../../../base/encoding/escape-controls';
import { lacksVerdict, whyInconclusive } from './exit-code';
import { notComparedLines } from './not-compared';
import type { ExploreFinding, ExploreReport, PlanResult } from './report';
import { findingLines } from './text';

/** A child of a test case. One without any has passed. */
interface Outcome {
  readonly element: 'failure' | 'error' | 'skipped';
  readonly message: string;
  readonly text: string;
}

interface TestCase {
  readonly name: string;
  readonly durationMs: number;
  readonly outcomes: readonly Outcome[];
}

interface Suite {
  readonly scenario: string;
  readonly durationMs: number;
  readonly cases: readonly TestCase[];
  readonly output: readonly string[];
}

/** A document with one suite. A search that has tested nothing has a case with an error. */
export function formatJunit(report: ExploreReport): string {
  const { scenario, findings, plans, durationMs, baseline, stopped, warnings } = report;
  const ofCleanRuns = findings.filter((each) => each.plans.length === 0);
  const problem = whyInconclusive(report);
  const cases = [
    { name: 'clean runs', durationMs: 0, outcomes: ofCleanRuns.map((f) => failureOf(f, plans)) },
    ...plans.map((plan) => caseOf(plan, report)),
    ...(problem === undefined ? [] : [errorCase(`${problem}\n${stopped ?? ''}`.trim())]),
  ];
  const output = [
    ...[...notComparedLines(baseline.notCompared), ...baseline.unstable].map(
      (line) => `Not compared: ${line}`,
    ),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ];
  return formatSuite({ scenario, durationMs, cases, output });
}

/** The document of a search that ended without a report. */
export function formatJunitError(scenario: string, problem: string): string {
  return formatSuite({ scenario, durationMs: 0, cases: [errorCase(problem)], output: [] });
}

function errorCase(text: string): TestCase {
  const [message = ''] = text.split('\n');
  return { name: 'search', durationMs: 0, outcomes: [{ element: 'error', message, text }] };
}

function caseOf(plan: PlanResult, { findings, plans }: ExploreReport): TestCase {
  const { id, trigger, status, durationMs } = plan;
  const outcomes: readonly Outcome[] = lacksVerdict(plan)
    ? [{ element: 'skipped', message: status, text: '' }]
    : findings.filter((each) => each.plans.includes(id)).map((each) => failureOf(each, plans));
  return { name: `${id}: ${trigger}`, durationMs, outcomes };
}

function failureOf(finding: ExploreFinding, plans: readonly PlanResult[]): Outcome {
  const text = [finding.trigger, ...findingLines(finding, plans)].join('\n');
  return { element: 'failure', message: finding.symptoms[0]?.message ?? '', text };
}

function formatSuite({ scenario, durationMs, cases, output }: Suite): string {
  const count = (wanted: Outcome['element']): number =>
    cases.filter(({ outcomes }) => outcomes.some(({ element }) => element === wanted)).length;
  const totals = attributes({
    name: scenario,
    tests: cases.length,
    failures: count('failure'),
    errors: count('error'),
    skipped: count('skipped'),
    time: durationMs / 1000,
  });
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites><testsuite ${totals}>`,
    ...cases.map((each) => formatCase(each, scenario)),
    ...(output.length === 0 ? [] : [`  <system-out>${escapeXml(output.join('\n'))}</system-out>`]),
    '</testsuite></testsuites>\n',
  ].join('\n');
}

function formatCase({ name, durationMs, outcomes }: TestCase, classname: string): string {
  const children = outcomes.map(({ element, message, text }) => {
    const start = `${element} ${attributes({ message })}`;
    return text === '' ? `<${start}/>` : `<${start}>${escapeXml(text)}</${element}>`;
  });
  const own = attributes({ classname, name, time: durationMs / 1000 });
  return `  <testcase ${own}>${children.join('')}</testcase>`;
}

/** A parser would read a line break in an attribute as a space. */
function attributes(values: Readonly<Record<string, string | number>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}="${escapeXml(String(value)).replaceAll('\n', '&#10;')}"`)
    .join(' ');
}

/** XML cannot hold control characters, such as an operator's colors, nor a half surrogate pair. */
function escapeXml(text: string): string {
  return escapeLines(text)
    .replace(/[\p{Cs}\ufffe\uffff]/gu, (char) => `\\u${char.charCodeAt(0).toString(16)}`)
    .replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
}
