/**
 * The run over time as stacked strips: faults, requests, latency, leaders, and periods without a
 * successful write. Shapes are SVG stretched to the width of the page; labels are HTML.
 */
import type { FaultSpan } from '../harness/time-line';
import { clock } from './breach-section';
import { html, type Html } from './html';
import type { Leadership } from './leaderships';
import type { Interval, LoadFigures } from './load-figures';

/** What the strips show. */
export interface TimedRun {
  readonly figures: LoadFigures;
  /** In start order. Faults are numbered by their position here, from 1. */
  readonly faults: readonly FaultSpan[];
  readonly leaders: readonly Leadership[];
  /** When each breach was observed. */
  readonly breaches: readonly { readonly atMs: number; readonly what: string }[];
}

interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

const HEIGHT = 100;
/** Latencies are drawn on a logarithmic scale, from 0.1 ms to 10 s. */
const DECADES = 5;
const TICKS = 6;

/** Renders all strips on a common time axis. */
export function timeStrips({ figures, faults, leaders, breaches }: TimedRun): Html {
  const { intervals, gaps } = figures;
  const place = placer(figures);
  const shades = faults.map(
    (fault) =>
      html`<div class="shade" style="${place(fault)};background:var(--${fault.group})"></div>`,
  );
  const strip = (name: string, note: string, rem: number, content: Html): Html => {
    return html`<div class="strip">
      <div>${name}<small>${note}</small></div>
      <div class="plot" style="height:${rem}rem">${content}<i class="cross"></i></div>
    </div>`;
  };
  const most = Math.max(1, ...intervals.map(({ answered, failed }) => answered + failed));
  const perSecond = (most * 1_000) / figures.intervalMs;
  const longest = gaps.reduce((max, gap) => Math.max(max, gap.endMs - gap.startMs), 0);
  return html`<div class="strips">
    ${faultStrip(faults, place, strip)}
    ${breaches.length === 0 ? '' : strip('Violations', 'when observed', 1.4, html`${shades}${breaches.map(breachMark(place))}`)}
    ${strip(
      'Requests',
      'per second',
      6,
      html`${shades}${level(0, `${Math.round(perSecond)}/s`)} ${loadShapes(intervals, most)}`,
    )}
    ${strip(
      'Latency',
      'p50 and p99',
      7,
      html`${shades}
      ${[1, 2, 3, 4].map((decade) => level(1 - decade / DECADES, LEVELS[decade] ?? ''))}
      ${latencyShapes(intervals)}`,
    )}
    ${strip(
      'Write outage',
      `longest ${(longest / 1_000).toFixed(2)} s`,
      1.4,
      html`${shades}
      ${gaps.map(
        (gap) =>
          html`<div
            class="span none"
            style="${place(gap)}"
            title="no write succeeded for ${((gap.endMs - gap.startMs) / 1_000).toFixed(2)} s"
          ></div>`,
      )}`,
    )}
    ${strip('Leader', 'and term', 1.4, html`${leaders.map(leaderSpan(place))}`)} ${axis(figures)}
  </div>`;
}

function breachMark(place: (span: Span) => string): (breach: TimedRun['breaches'][number]) => Html {
  return ({ atMs, what }) => {
    const style = place({ startMs: atMs, endMs: atMs });
    return html`<div class="span none" style="${style}" title="${what}"></div>`;
  };
}

const LEVELS = ['', '1 ms', '10 ms', '100 ms', '1 s'];

function leaderSpan(place: (span: Span) => string): (leader: Leadership) => Html {
  return (leader) => {
    const { name, term } = leader;
    const text = name === '' ? 'no leader' : `${name}, ${term}`;
    const kind = name === '' ? 'none' : 'leader';
    return html`<div class="span ${kind}" style="${place(leader)}" title="${text}">
      ${name === '' ? '' : text}
    </div>`;
  };
}

/** Overlapping faults are drawn in separate rows. */
function faultStrip(
  faults: readonly FaultSpan[],
  place: (span: Span) => string,
  strip: (name: string, note: string, rem: number, content: Html) => Html,
): Html {
  const ends: number[] = [];
  const spans = faults.map((fault, index) => {
    const free = ends.findIndex((endMs) => endMs <= fault.startMs);
    const row = free === -1 ? ends.length : free;
    ends[row] = fault.endMs;
    const style = `${place(fault)};top:${row * 1.3}rem;height:1.15rem;bottom:auto`;
    return html`<div
      class="span"
      style="${style};background:var(--${fault.group})"
      title="${index + 1}: ${fault.what}"
    >
      ${index + 1}
    </div>`;
  });
  return strip('Faults', 'numbers as below', Math.max(1, ends.length) * 1.3, html`${spans}`);
}

function placer({ startMs, endMs }: LoadFigures): (span: Span) => string {
  const share = (ms: number): number => {
    return (100 * (Math.min(endMs, Math.max(startMs, ms)) - startMs)) / (endMs - startMs);
  };
  return (span) => {
    const left = share(span.startMs);
    return `left:${left.toFixed(3)}%;width:${(share(span.endMs) - left).toFixed(3)}%`;
  };
}

function level(share: number, text: string): Html {
  return html`<div class="level" style="top:${100 * share}%">${text}</div>`;
}

function loadShapes(intervals: readonly Interval[], most: number): Html {
  const y = (count: number): string => (HEIGHT - (0.9 * HEIGHT * count) / most).toFixed(1);
  const area = (heightOf: (interval: Interval) => number): string => {
    const steps = intervals.map((each, x) => `L${x} ${y(heightOf(each))}H${x + 1}`);
    return `M0 ${HEIGHT}${steps.join('')}V${HEIGHT}Z`;
  };
  return svg(
    intervals,
    html`<path d="${area(({ answered, failed }) => answered + failed)}" fill="var(--bad)" />
      <path d="${area(({ answered }) => answered)}" fill="var(--load)" />`,
  );
}

function latencyShapes(intervals: readonly Interval[]): Html {
  const y = (ms: number): string => {
    return (HEIGHT * (1 - Math.log10(Math.max(ms, 0.1) / 0.1) / DECADES)).toFixed(1);
  };
  const line = (msOf: (interval: Interval) => number): string => {
    let pen = 'M';
    const steps = intervals.map((each, x) => {
      if (each.answered === 0) {
        pen = 'M';
        return '';
      }
      const step = `${pen}${x + 0.5} ${y(msOf(each))}`;
      pen = 'L';
      return step;
    });
    return steps.join('');
  };
  return svg(
    intervals,
    html`<path d="${line((each) => each.slowestMs)}" fill="none" stroke="var(--slowest)" />
      <path d="${line((each) => each.medianMs)}" fill="none" stroke="var(--median)" />`,
  );
}

function svg(intervals: readonly Interval[], shapes: Html): Html {
  const box = `0 0 ${intervals.length} ${HEIGHT}`;
  return html`<svg viewBox="${box}" preserveAspectRatio="none" aria-hidden="true">${shapes}</svg>`;
}

function axis({ startMs, endMs }: LoadFigures): Html {
  const ticks = Array.from({ length: TICKS + 1 }, (_, i) => i / TICKS);
  return html`<div class="strip">
    <div></div>
    <div class="plot axis">
      ${ticks.map((share) => {
        const text = clock(share * (endMs - startMs)).slice(0, -4);
        return html`<span style="left:${100 * share}%">${text}</span>`;
      })}
    </div>
  </div>`;
}
