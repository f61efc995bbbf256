/** Declares the inspection routes. The code that reads objects loads on first use. */
import { translated } from '../../storage';
import type { ControlRequest, ControlRoute } from '../route';
import type { ClusterMonitor } from './cluster-monitor';
import type { InspectionRoutes } from './contract';
import type { Inspector } from './inspector';
import type { InspectionSources } from './scan';

const OBJECT_QUERY = ['resource', 'namespace', 'name', 'reveal'] as const;

/** The routes of `contract.ts`, except for `requests` and `watches`. */
export function inspectionRoutes(
  dependencies: InspectionSources,
  cluster: ClusterMonitor,
): readonly ControlRoute[] {
  let inspector: Inspector | undefined;
  const load = async ({ flow }: ControlRequest): Promise<Inspector> => {
    if (inspector !== undefined) return inspector;
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
    const loaded = require('./inspector') as typeof import('./inspector');
    inspector = new loaded.Inspector(dependencies);
    await flow.turn();
    return inspector;
  };
  const document = <Path extends Exclude<keyof Inspector, 'changes'>>(
    path: Path,
    query: readonly (keyof InspectionRoutes[Path]['query'] & string)[],
  ): ControlRoute => ({
    method: 'GET',
    path,
    query,
    handle: async (request) => translated<object>((await load(request))[path](request)),
  });
  return [
    document('history', [...OBJECT_QUERY, 'before', 'limit', 'diff']),
    document('authors', ['revisions']),
    document('compare', [...OBJECT_QUERY, 'from', 'to']),
    document('object', OBJECT_QUERY),
    document('log', ['namespace', 'name', 'container', 'previous']),
    document('tree', ['resource', 'namespace', 'search', 'after', 'around', 'limit']),
    {
      method: 'GET',
      path: 'changes',
      query: ['resource', 'exclude', 'namespace', 'labelSelector', 'after', 'recent'],
      stream: async (request) => translated((await load(request)).changes(request)),
    },
    { method: 'GET', path: 'cluster', handle: () => cluster.report() },
  ];
}
