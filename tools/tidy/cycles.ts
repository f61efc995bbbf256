/** Finds import cycles between files and between top-level folders. */
import { DepGraph, DepGraphCycleError } from 'dependency-graph';
import { topFolderOf } from './layers';
import type { SourceFile } from './source-tree';

/** A node's data has the location of an import for each of its successors. */
type Graph = DepGraph<Map<string, string>>;

/** The first cycle of files, if any, as the list of imports that form it. */
export function fileCycles(sources: readonly SourceFile[]): string[] {
  return cyclesOf(graphOf(sources, (path) => path));
}

/** The first cycle of top-level folders. Any test may use the harnesses of cluster-test/. */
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
  const graph: Graph = new DepGraph();
  for (const { path } of sources) graph.addNode(nodeOf(path), new Map());
  for (const { path, imports } of sources) {
    for (const { target = path, line } of imports) {
      const from = nodeOf(path);
      const to = nodeOf(target);
      if (from === to || !graph.hasNode(to)) continue;
      graph.addDependency(from, to);
      graph.getNodeData(from).set(to, `${path}:${line}`);
    }
  }
  return graph;
}

function cyclesOf(graph: Graph): string[] {
  try {
    graph.overallOrder();
    return [];
  } catch (error) {
    if (!(error instanceof DepGraphCycleError)) throw error;
    // The path may begin with nodes that only lead to the cycle.
    const nodes = error.cyclePath.slice(error.cyclePath.indexOf(error.cyclePath.at(-1) ?? ''));
    const steps = nodes.map((node, at) => graph.getNodeData(node).get(nodes[at + 1] ?? '') ?? node);
    return [steps.join(' -> ')];
  }
}
