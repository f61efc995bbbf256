/** Reads from a CPU profile what the thread did during a span of time. */
import type { Profiler } from 'node:inspector';

/** In milliseconds. */
export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

const FRAMES_MAX = 12;
/** The stack is followed for as long as one callee has this part of the span's samples. */
const SHARE_MIN = 0.3;

/** The busiest stack, outermost first. `offsetMs` turns the profile's time into the span's. */
export function culpritOf(profile: Profiler.Profile, offsetMs: number, span: Span): string {
  const { nodes, samples = [], timeDeltas = [] } = profile;
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const parents = new Map(nodes.flatMap(({ id, children = [] }) => children.map((c) => [c, id])));
  const counts = new Map<number, number>();
  let timeMs = profile.startTime / 1000 + offsetMs;
  for (const [index, leaf] of samples.entries()) {
    timeMs += (timeDeltas[index] ?? 0) / 1000;
    if (timeMs < span.startMs || timeMs > span.endMs) continue;
    if (byId.get(leaf)?.callFrame.functionName === '(garbage collector)') continue;
    for (let id: number | undefined = leaf; id !== undefined; id = parents.get(id))
      counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const countOf = (id = 0): number => counts.get(id) ?? 0;
  const frames: string[] = [];
  for (let node = nodes[0]; node !== undefined;) {
    const [busiest = 0] = (node.children ?? []).toSorted((a, b) => countOf(b) - countOf(a));
    const isBusy = frames.length === 0 || countOf(busiest) > SHARE_MIN * countOf(nodes[0]?.id);
    node = isBusy ? byId.get(busiest) : undefined;
    if (node?.callFrame.url.includes('/dist/') !== true) continue;
    const { functionName, url, lineNumber } = node.callFrame;
    frames.push(`${functionName} (${url.replace(/.*\/dist\//, '')}:${lineNumber + 1})`);
  }
  return frames.slice(0, FRAMES_MAX).join(' > ') || "Node.js's own code";
}
