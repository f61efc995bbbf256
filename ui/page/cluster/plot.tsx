/** A time series of write statistics, with a line at each election. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type {
  ClusterReport,
  Election,
  WriteSample,
} from '../../../apiserver/control/inspection/contract';
import { formatTime } from '../../model/format';

/** What to plot. Colours are CSS variables, so that they follow the colour scheme. */
export interface PlotSpec {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly series: readonly { field: keyof WriteSample; label: string; color: string }[];
}

const HEIGHT = 240;
const SPAN_MS_MIN = 30_000;

/** Redraws with each report. */
export function Plot({ spec, report }: { spec: PlotSpec; report: ClusterReport }): VNode {
  const container = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot>(null);
  const latest = useRef(report);
  latest.current = report;

  useLayoutEffect(() => {
    const element = container.current as HTMLDivElement;
    const options = optionsOf(spec, element.clientWidth, () => latest.current);
    const plot = new uPlot(options, dataOf(spec, report), element);
    const resize = new ResizeObserver(() =>
      plot.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resize.observe(element);
    chart.current = plot;
    return () => {
      resize.disconnect();
      plot.destroy();
    };
  }, [spec]);
  useLayoutEffect(() => chart.current?.setData(dataOf(spec, report)), [spec, report]);

  return (
    <figure>
      <figcaption>{spec.title}</figcaption>
      <div ref={container} />
    </figure>
  );
}

function dataOf({ series }: PlotSpec, { writes }: ClusterReport): uPlot.AlignedData {
  const columns = series.map(({ field }) => writes.map((sample) => sample[field]));
  return [writes.map(({ timeMs }) => timeMs), ...columns];
}

function optionsOf(spec: PlotSpec, width: number, report: () => ClusterReport): uPlot.Options {
  const axis: uPlot.Axis = {
    font: '11px system-ui, sans-serif',
    stroke: () => colorOf('--muted'),
    grid: { stroke: () => colorOf('--line'), width: 1 },
    ticks: { show: false },
  };
  const timeRange = (): uPlot.Range.MinMax => {
    const { timeMs, writes } = report();
    return [Math.min(writes[0]?.timeMs ?? timeMs, timeMs - SPAN_MS_MIN), timeMs];
  };
  return {
    width,
    height: HEIGHT,
    ms: 1,
    cursor: { y: false, drag: { x: false }, sync: { key: 'writes' } },
    legend: {
      markers: { stroke: (_, index) => `var(${spec.series[index - 1]?.color ?? '--text'})` },
    },
    scales: {
      x: { range: timeRange },
      y: { range: (_plot, _min, max) => [0, Math.max(max * 1.15, 5)] },
    },
    axes: [
      { ...axis, size: 28, space: 80, values: (_, ticks) => ticks.map(formatTime) },
      { ...axis, size: 56, values: (_, ticks) => ticks.map(spec.format) },
    ],
    series: [
      { label: 'at', value: legendValue(formatTime) },
      ...spec.series.map(({ label, color }) => ({
        label,
        width: 1.5,
        stroke: () => colorOf(color),
        // A second with writes between two idle ones has no line to either side.
        points: { show: true, size: 3, fill: () => colorOf(color) },
        value: legendValue(spec.format),
      })),
    ],
    hooks: { draw: [(plot) => drawElections(plot, report().elections)] },
  };
}

/** The value under the cursor, or else the newest. */
function legendValue(format: PlotSpec['format']): uPlot.Series.Value {
  return (plot, _value, series, index) => {
    const value = plot.data[series]?.at(index ?? -1);
    return typeof value === 'number' ? format(value) : '–';
  };
}

function drawElections(plot: uPlot, elections: readonly Election[]): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.fillStyle = colorOf('--warn');
  ctx.font = `${11 * uPlot.pxRatio}px system-ui, sans-serif`;
  ctx.textAlign = 'center';
  ctx.textBaseline = 'bottom';
  for (const { timeMs, term } of elections) {
    const x = Math.round(plot.valToPos(timeMs, 'x', true));
    if (x < bbox.left) continue;
    ctx.fillRect(x, bbox.top, 2 * uPlot.pxRatio, bbox.height);
    ctx.fillText(`term ${term}`, x, bbox.top - uPlot.pxRatio);
  }
  ctx.restore();
}

function colorOf(variable: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(variable);
}
