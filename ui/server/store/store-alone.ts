/** The page's sources for a store without an API server. */
import { ClusterMonitor } from '../../../apiserver/control/inspection/cluster-monitor';
import { WriteStats } from '../../../apiserver/control/inspection/write-stats';
import { CommandError } from '../../../base/failure';
import type { StoreOptions } from '../../../setup/settings/options';
import { withStoreAccess } from '../../../admin/access/command-access';
import type { LocalRoute, UiSources } from '../ui-server';
import { MemberPoller } from './member-poller';
import { storeRoutes, type Edges } from './routes';

/** Fails before `use` if no member responds, or if the login is rejected. */
export function withStoreAlone(
  options: StoreOptions,
  edges: Edges,
  use: (sources: UiSources) => Promise<void>,
): Promise<void> {
  return withStoreAccess(options, 'observe', async (access) => {
    const poller = new MemberPoller(access, edges.clock);
    const monitor = new ClusterMonitor(edges.clock, new WriteStats(edges.clock), poller);
    try {
      let { members } = await monitor.report();
      const reasons = members.flatMap((each) => (each.reachable ? [] : each.reason));
      if (reasons.length === members.length)
        throw new CommandError(`No member is reachable. ${reasons.join('. ')}`);
      // The members of the last poll keep the views going when the only endpoint fails.
      const routes = storeRoutes(() => {
        const endpoints = members.filter((it) => it.reachable).map((it) => it.address);
        return endpoints.length > 0 ? { ...access, endpoints } : access;
      }, edges);
      const store: LocalRoute = async (route, ...rest) => {
        if (route !== 'cluster') return routes(route, ...rest);
        const report = await monitor.report();
        ({ members } = report);
        return { ...report, writes: [] };
      };
      const where = options.endpoints?.join(', ') ?? options.dataDir;
      await use({ url: access.isCopy ? `a copy of the closed store ${where}` : where, store });
    } finally {
      poller.close();
    }
  });
}
