/**
 * The report's explanation of a breach: a description, a diagram of the clients' requests, the same
 * as a list, and the faults shortly before. The diagram preserves the order of all starts and ends
 * but not their distances, which range from microseconds to minutes.
 */
import { timeOf } from '../check/breaches';
import type { Breach } from '../check/verdict';
import type { FaultSpan } from '../harness/time-line';
import { TIMELINE, type HistoryRecord } from '../history/record';
import { html, type Html } from './html';
import { MEANINGS } from './meanings';
import { shortWordsFor, wordsFor } from './record-words';

/** A fault may show its effect some time after its end. */
const BEFORE_MS = 10_000;

/** The start time and faults of the run. */
export interface BreachContext {
  readonly startMs: number;
  readonly faults: readonly FaultSpan[];
}

/**
 * Renders all breaches, earliest first, since later ones may be consequences. One breach per rule
 * is shown, and the others are collapsed.
 */
export function breachSections(breaches: readonly Breach[], context: BreachContext): Html {
  const inTime = [...breaches].sort((a, b) => seenAt(a) - seenAt(b));
  const rules = [...new Set(inTime.map(({ rule }) => rule))];
  const sections = rules.map((rule) => {
    const [first, ...others] = inTime
      .filter((each) => each.rule === rule)
      .map((each) => breachSection(each, context));
    if (others.length === 0) return first ?? html``;
    return html`${first ?? ''}
      <details>
        <summary>${others.length} more: ${rule}</summary>
        ${others}
      </details>`;
  });
  return html`${sections}`;
}

/** When a breach appeared in the history. Those that the harness found itself sort last. */
export function seenAt({ records }: Breach): number {
  return records.length === 0 ? Infinity : Math.max(...records.map(timeOf));
}

/** One breach as a section of the page. */
function breachSection(breach: Breach, { startMs, faults }: BreachContext): Html {
  const { rule, what, records } = breach;
  const title = html`<h3>Broken: ${rule}</h3>
    <p>${what}.</p>`;
  // A breach that the harness found itself has no history records.
  if (records.length === 0) return html`<section class="breach">${title}</section>`;
  const seenMs = seenAt(breach);
  const inForce = faults.filter((fault) => {
    return fault.startMs <= seenMs && fault.endMs >= seenMs - BEFORE_MS;
  });
  return html`<section class="breach">
    ${title}
    <p class="faint">${MEANINGS[rule] ?? ''}</p>
    ${drawing(records)}
    <ol class="records">
      ${records.map(
        (record) =>
          html`<li>
            <time>${clock(timeOf(record) - startMs)}</time> <b>${nameOf(record.client)}</b>
            ${wordsFor(record)}
          </li>`,
      )}
    </ol>
    <p class="faint">
      ${inForce.length === 0 ? 'No fault in the ten seconds before.' : 'Shortly before: '}
      ${inForce.map((fault) => `${clock(fault.startMs - startMs)} ${fault.what}`).join('; ')}
    </p>
  </section>`;
}

/** Minutes, seconds and milliseconds since the run began. */
export function clock(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  return `${minutes}:${((ms - minutes * 60_000) / 1_000).toFixed(3).padStart(6, '0')}`;
}

/** One row per client, and one column between each two consecutive times. */
function drawing(records: readonly HistoryRecord[]): Html {
  const moments = [...new Set(records.flatMap((each) => [beginOf(each), timeOf(each)]))];
  moments.sort((a, b) => a - b);
  const clients = [...new Set(records.map(({ client }) => client))];
  const bars = records.map((record, i) => {
    const from = moments.indexOf(beginOf(record));
    const to = moments.indexOf(timeOf(record));
    const row = clients.indexOf(record.client) + 1;
    const place = `grid-row:${row};grid-column:${from + 2}/${to + 3}`;
    return html`<div class="bar ${record.kind}" style="${place}" title="${wordsFor(record)}">
      ${i + 1} ${shortWordsFor(record)}
    </div>`;
  });
  const names = clients.map(
    (client, i) => html`<div class="lane" style="grid-row:${i + 1}">${nameOf(client)}</div>`,
  );
  const columns = `grid-template-columns:auto repeat(${moments.length},minmax(2rem,1fr))`;
  return html`<div class="scroll">
    <div class="drawing" style="${columns}">${names}${bars}</div>
    <p class="faint">Events are in time order, left to right, not to scale.</p>
  </div>`;
}

function beginOf(record: HistoryRecord): number {
  return 'startMs' in record ? record.startMs : record.atMs;
}

function nameOf(client: string): string {
  return client === TIMELINE ? 'the store' : client;
}
