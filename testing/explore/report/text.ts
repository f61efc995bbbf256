/** The report for a terminal. */
import { escapeControls } from '../../../base/encoding/escape-controls';
import type { Symptom } from '../model/recording';
import { notComparedLines } from './not-compared';
import type { ExploreFinding, ExploreReport, PlanResult, PlanStatus, Race } from './report';

const SYMPTOMS_MAX = 6;
const LISTED_MAX = 5;

/** The statuses that need the reader's attention, although they are no findings. */
const DOUBTS: readonly (readonly [PlanStatus, heading: string])[] = [
  ['slow', 'Recovered, but only after a pause:'],
  ['unconfirmed', 'Failed once, but no replay confirmed it:'],
  ['unstable', 'Not judged, because runs differed without the disturbance:'],
  ['unreached', 'Unreached, because the write did not occur in that run:'],
];

/** The whole report, without a final line break. */
export function formatReport(report: ExploreReport): string {
  const { findings, races, plans, baseline, stopped, warnings } = report;
  const sections = [
    ...findings.map((finding, index) => [
      `Finding ${index + 1}: ${finding.trigger}`,
      ...indent(findingLines(finding, plans)),
    ]),
    section('Races. Some runs without a disturbance show these:', races.flatMap(raceLines)),
    ...DOUBTS.map(([status, heading]) =>
      section(heading, plans.filter((plan) => plan.status === status).map(describeDoubt)),
    ),
    section(
      'Unstable baseline. These differ between clean runs, and were not judged:',
      baseline.unstable,
    ),
    section('Not compared:', notComparedLines(baseline.notCompared), Infinity),
    stopped === undefined ? [] : [`Stopped: ${stopped}`],
    warnings.map((warning) => `Warning: ${warning}`),
    [summaryOf(report)],
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map(escapeControls).join('\n'))
    .join('\n\n');
}

/** Everything about a finding but its trigger. */
export function findingLines(finding: ExploreFinding, plans: readonly PlanResult[]): string[] {
  const { step, symptoms, timeline, replay } = finding;
  const others = plans.filter(({ id }) => finding.plans.slice(1).includes(id));
  const events = timeline.map(({ actor, text }) => `${actor.padEnd(8)}  ${text}`);
  return [
    step === undefined ? 'Result:' : `Result of ${step}:`,
    ...indent(limited(symptoms.map(symptomLines), SYMPTOMS_MAX)),
    ...section('Timeline:', events, Infinity),
    ...section(
      'Same result:',
      others.map(({ id, trigger }) => `${id}  ${trigger}`),
    ),
    ...section('Replay:', replay === undefined ? [] : [replay]),
  ];
}

/** A symptom, with the output or evidence that belongs to it. */
export function symptomLines({ message, details = [] }: Symptom): readonly string[] {
  return [message, ...details.map((line) => `  | ${line}`)];
}

function raceLines({ step, symptoms, isLate }: Race): readonly string[] {
  const when = isLate ? `Long after ${step}` : `After ${step}`;
  const more = symptoms.length > 1 ? `, and ${symptoms.length - 1} more` : '';
  return symptoms.slice(0, 1).map(({ message }) => `${when}: ${message}${more}.`);
}

function describeDoubt({ id, trigger, pauseMs, symptoms: [first] }: PlanResult): string {
  if (pauseMs !== undefined)
    return `${id}  ${trigger} It paused for ${Math.round(pauseMs / 1000)} s.`;
  return `${id}  ${trigger}${first === undefined ? '' : ` ${first.message}.`}`;
}

function summaryOf({ findings, plans, durationMs }: ExploreReport): string {
  const statuses = ['passed', 'slow', 'failed', 'unconfirmed', 'unreached', 'unstable', 'skipped'];
  const counts = statuses.flatMap((status) => {
    const { length } = plans.filter((plan) => plan.status === status);
    return length === 0 ? [] : [`${length} ${status}`];
  });
  const found = findings.length === 0 ? 'No findings' : counted(findings.length, 'finding');
  const detail = counts.length === 0 ? '' : ` (${counts.join(', ')})`;
  return `${found} in ${counted(plans.length, 'plan')}${detail}, ${Math.round(durationMs / 1000)} s.`;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

function section(heading: string, lines: readonly string[], max = LISTED_MAX): readonly string[] {
  if (lines.length === 0) return [];
  const items = lines.map((line) => [line]);
  return [heading, ...indent(limited(items, max))];
}

function limited(items: readonly (readonly string[])[], max: number): readonly string[] {
  const rest = items.length > max ? [`and ${items.length - max} more`] : [];
  return [...items.slice(0, max).flat(), ...rest];
}

function indent(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}
