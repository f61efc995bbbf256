/** The report as JUnit XML: one test case for each plan, and one for the clean runs. */
import { escapeLines } from '../../../base/encoding/escape-controls';
import type { ExploreFinding, ExploreReport, PlanResult } from './report';
import { findingLines } from './text';

interface TestCase {
  readonly name: string;
  readonly durationMs: number;
  readonly findings: readonly ExploreFinding[];
  /** Why it has no verdict. */
  readonly skipped?: string;
}

/** A document with one suite. */
export function formatJunit(report: ExploreReport): string {
  const { scenario, findings, plans, durationMs } = report;
  const cases: readonly TestCase[] = [
    {
      name: 'clean runs',
      durationMs: 0,
      findings: findings.filter((each) => each.plans.length === 0),
    },
    ...plans.map((plan) => caseOf(plan, findings)),
  ];
  const totals = attributes({
    name: scenario,
    tests: cases.length,
    failures: cases.filter((each) => each.findings.length > 0).length,
    skipped: cases.filter((each) => each.skipped !== undefined).length,
    time: durationMs / 1000,
  });
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites><testsuite ${totals}>`,
    ...cases.map((each) => formatCase(each, report)),
    '</testsuite></testsuites>\n',
  ].join('\n');
}

function caseOf(plan: PlanResult, findings: readonly ExploreFinding[]): TestCase {
  const { id, trigger, status, durationMs } = plan;
  return {
    name: `${id}: ${trigger}`,
    durationMs,
    findings: findings.filter(({ plans }) => plans.includes(id)),
    ...(!['passed', 'slow', 'failed'].includes(status) && { skipped: status }),
  };
}

function formatCase(
  { name, durationMs, findings, skipped }: TestCase,
  { scenario, plans }: ExploreReport,
): string {
  const children = findings.map((finding) => {
    const message = finding.symptoms[0]?.message ?? '';
    const text = [finding.trigger, ...findingLines(finding, plans)].join('\n');
    return `<failure ${attributes({ message })}>${escapeXml(text)}</failure>`;
  });
  if (skipped !== undefined) children.push(`<skipped ${attributes({ message: skipped })}/>`);
  const own = attributes({ classname: scenario, name, time: durationMs / 1000 });
  return `  <testcase ${own}>${children.join('')}</testcase>`;
}

function attributes(values: Readonly<Record<string, string | number>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}="${escapeXml(String(value))}"`)
    .join(' ');
}

/** XML cannot hold control characters, such as the colors of an operator's output. */
function escapeXml(text: string): string {
  return escapeLines(text).replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
}
