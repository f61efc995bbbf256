/** The report page: the verdict first, then its explanation, then the whole run over time. */
import type { FaultSpan } from '../harness/time-line';
import { breachSections, clock } from './breach-section';
import { html, json, type Html } from './html';
import { longestGapMs, type LoadFigures } from './load-figures';
import { PAGE_SCRIPT } from './page-script';
import { PAGE_STYLE } from './page-style';
import type { ReportedRun } from './reported-run';
import { timeStrips, type TimedRun } from './time-strips';

const GROUPS = ['processes', 'links', 'disks', 'clocks', 'members', 'pressure', 'chores'] as const;

/** Renders the complete HTML document. */
export function reportPage(run: ReportedRun, timed: TimedRun): string {
  const { verdict, timeLine } = run;
  const { startMs } = timeLine;
  const context = { startMs, faults: timed.faults };
  return html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>keelson cluster test: ${headline(run)}</title>
        <style>
          ${{ html: PAGE_STYLE }}
        </style>
      </head>
      <body>
        <main>
          ${verdictHeader(run, timed)} ${breachSections(verdict.breaches, context)}
          <h2>Timeline</h2>
          ${timeStrips(timed)}
          <p id="readout" class="faint">Hover over the timeline for details.</p>
          ${faultTable(timed, startMs)} ${errorTable(timed.figures)} ${judgedTable(run)}
          <p class="faint">
            Seed <code>${timeLine.seed}</code> repeats the same faults and operations. Their timing
            varies from run to run.
          </p>
        </main>
        <script type="application/json" id="run">
          ${json(scriptData(timed))}
        </script>
        <script>
          ${{ html: PAGE_SCRIPT }};
        </script>
      </body>
    </html>`.html;
}

function headline({ verdict: { breaches, isComplete } }: ReportedRun): string {
  const rules = new Set(breaches.map(({ rule }) => rule)).size;
  if (rules > 0)
    return rules === 1 ? 'a guarantee was violated' : `${rules} guarantees were violated`;
  return isComplete ? 'no violations found' : 'the run was interrupted';
}

function verdictHeader(run: ReportedRun, { figures, faults }: TimedRun): Html {
  const { breaches, isComplete } = run.verdict;
  const text = headline(run);
  const isGood = breaches.length === 0 && isComplete;
  const longest = figures.gaps.reduce((most, gap) => Math.max(most, gap.endMs - gap.startMs), 0);
  const minutes = clock(figures.endMs - figures.startMs).slice(0, -4);
  return html`<header class="${isGood ? 'good' : 'bad'}">
    <h1>${text[0]?.toUpperCase() ?? ''}${text.slice(1)}</h1>
    <p>
      ${figures.requests.toLocaleString('en')} requests in ${minutes} minutes, through
      ${faults.length} faults. The longest time without a successful write was
      ${(longest / 1_000).toFixed(2)} s.
    </p>
    ${isComplete ? '' : 'The history is incomplete. Only the recorded part was checked.'}
  </header>`;
}

function faultTable({ faults, figures }: TimedRun, startMs: number): Html {
  const used = GROUPS.filter((group) => faults.some((fault) => fault.group === group));
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
  const gapOf = (fault: FaultSpan): string => {
    const ms = longestGapMs(figures.gaps, fault);
    return ms === 0 ? 'no time' : seconds(ms);
  };
  const row = (fault: FaultSpan, index: number): Html =>
    html`<tr>
      <td class="number">${index + 1}</td>
      <td class="number">${clock(fault.startMs - startMs).slice(0, -2)}</td>
      <td><i class="key" style="background:var(--${fault.group})"></i> ${fault.what}</td>
      <td class="number">${seconds(fault.endMs - fault.startMs)}</td>
      <td class="number">${gapOf(fault)}</td>
    </tr>`;
  return html`<h2>Faults</h2>
    <p class="faint">
      ${used.map(
        (group) => html`<i class="key" style="background:var(--${group})"></i> ${group}&ensp;`,
      )}
    </p>
    <div class="scroll">
      <table>
        <tr>
          <th class="number">No.</th>
          <th class="number">At</th>
          <th>Fault</th>
          <th class="number">Duration</th>
          <th class="number">Write outage</th>
        </tr>
        ${faults.map(row)}
      </table>
    </div>`;
}

function errorTable({ errors, requests }: LoadFigures): Html {
  if (errors.length === 0)
    return html`<h2>Errors</h2>
      <p>No client saw an error.</p>`;
  return html`<h2>Client errors</h2>
    <table>
      ${errors.map(
        ([error, count]) =>
          html`<tr>
            <td>${error}</td>
            <td class="number">${count}</td>
            <td class="number">${((100 * count) / requests).toFixed(2)} %</td>
          </tr>`,
      )}
    </table>`;
}

function judgedTable({ verdict, timeLine }: ReportedRun): Html {
  return html`<h2>Checked operations</h2>
    <p>
      ${Object.entries(verdict.counts)
        .map(([what, count]) => `${count.toLocaleString('en')} ${what}`)
        .join(', ')}
    </p>
    ${timeLine.skipped.map(
      ({ name, reason }) => html`<p class="faint">Skipped ${name}: ${reason}</p>`,
    )}`;
}

function scriptData({ figures, faults, leaders }: TimedRun): object {
  const { startMs, endMs, intervalMs, intervals } = figures;
  const since = (ms: number): number => Math.round(Math.min(ms, endMs) - startMs);
  const perSecond = (count: number): number => Math.round((count * 1_000) / intervalMs);
  return {
    totalMs: since(endMs),
    intervals: intervals.map(({ answered, failed, medianMs, slowestMs }) => {
      const latencies = [medianMs, slowestMs].map((ms) => Number(ms.toPrecision(2)));
      return [perSecond(answered), perSecond(failed), ...latencies];
    }),
    leaders: leaders.map((each) => [since(each.startMs), since(each.endMs), each.name, each.term]),
    faults: faults.map((each) => [since(each.startMs), since(each.endMs), each.what]),
  };
}
