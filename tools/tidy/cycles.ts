/** Finds import cycles between files and between top-level folders. */
import { topFolderOf } from './layers';
import type { SourceFile } from './source-tree';

/** For each node, its successors, each with the location of an import that makes the edge. */
type Graph = Map<string, Map<string, string>>;

/** Cycles of files, each as the list of imports that form it. */
export function fileCycles(sources: readonly SourceFile[]): string[] {
  return cyclesOf(graphOf(sources, (path) => path));
}

/** Cycles of top-level folders. Any test may use the simulator and harnesses of cluster-test/. */
export function folderCycles(sources: readonly SourceFile[]): string[] {
  const counted = sources.map((file) => ({
    ...file,
    imports: file.imports.filter(
      ({ target }) => !(file.isTest && target?.startsWith('cluster-test/')),
    ),
  }));
  return cyclesOf(graphOf(counted, topFolderOf));
}

function graphOf(sources: readonly SourceFile[], nodeOf: (path: string) => string): Graph {
  const graph: Graph = new Map();
  for (const { path, imports } of sources) {
    const edges = graph.get(nodeOf(path)) ?? new Map<string, string>();
    graph.set(nodeOf(path), edges);
    for (const { target, line } of imports) {
      if (target === undefined || nodeOf(target) === nodeOf(path)) continue;
      edges.set(nodeOf(target), `${path}:${line}`);
    }
  }
  return graph;
}

function cyclesOf(graph: Graph): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (node: string, trail: readonly { node: string; at: string }[]): void => {
    if (done.has(node)) return;
    const start = trail.findIndex((step) => step.node === node);
    if (start >= 0) {
      cycles.push([...trail.slice(start).map(({ at }) => at), node].join(' -> '));
      return;
    }
    for (const [next, at] of graph.get(node) ?? []) visit(next, [...trail, { node, at }]);
    done.add(node);
  };
  for (const node of graph.keys()) visit(node, []);
  return cycles;
}
