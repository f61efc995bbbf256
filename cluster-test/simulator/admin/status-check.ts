/** Checks that two foundings, or two clusters, never both pass for the cluster in silence. */
import { foundingConflicts, isServed } from '../../../admin/status';
import { createKvClient } from '../../../store/wire';
import type { ProcessView, Site } from './site';

/** A handshake that a cut has swallowed ends only at its timeout. */
const REPORTED_WITHIN_MS = 20_000;

/** The verdicts of `keelson status` on the cluster's addresses. */
export async function askStatus(
  site: Site,
): Promise<{ readonly hasLeader: boolean; readonly conflicts: readonly string[] }> {
  const { simulator, routes, plan } = site;
  const process = simulator.process('status');
  const client = createKvClient({
    network: site.network.of(process),
    clock: process.clock,
    random: simulator.random.fork(`status ${simulator.eventCount}`),
    endpoints: plan.home.members.map(({ address }) => `${routes.get(address)?.name}:1`),
  });
  const responses = await client.endpointStatus();
  client.close();
  process.kill();
  return { hasLeader: isServed(responses), conflicts: foundingConflicts(responses) };
}

/** Requires a report of any rivals that run now. No link may be cut meanwhile. */
export async function checkRivalsAreReported(site: Site): Promise<void> {
  const pair = findRivals(site);
  if (pair === undefined) return;
  const isOneCluster = pair[0].volume.settings === pair[1].volume.settings;
  const seen = { isLogged: !isOneCluster, doesStatusFail: false };
  const isOver = await site.until(REPORTED_WITHIN_MS, async () => {
    seen.isLogged ||= site.machines.some(({ running }) => running?.hasReportedFounding);
    seen.doesStatusFail = (await askStatus(site)).conflicts.length > 0;
    if (!seen.isLogged || !seen.doesStatusFail) return !areRivals(...pair);
    site.count(isOneCluster ? 'twoFoundingsReported' : 'twoClustersReported');
    return true;
  });
  if (isOver) return;
  const rivals = pair.map(({ machine, volume }) => `${machine.name} on ${volume.name}`);
  site.complaints.add('two foundings are reported', { rivals, ...seen });
}

function findRivals({ machines }: Site): readonly [ProcessView, ProcessView] | undefined {
  const all = machines.flatMap(({ running }) => running ?? []);
  for (const a of all) {
    const b = all.find((each) => areRivals(a, each));
    if (b !== undefined) return [a, b];
  }
  return undefined;
}

/** Whether `a` finds `b` at the address of a peer, as the administrator does too. */
function areRivals(a: ProcessView, b: ProcessView): boolean {
  const { site, listed } = a.machine;
  const { address } = b.machine.listed;
  const isServing = ({ process, replica }: ProcessView): boolean =>
    process.isAlive && replica !== undefined && replica.figures().appliedIndex > 0;
  if (!isServing(a) || !isServing(b) || a.volume.founding === b.volume.founding) return false;
  if (a.volume.settings !== site.plan.home || address === listed.address) return false;
  if (!a.volume.members.some((each) => each.address === address)) return false;
  const isAtItsAddress = site.routes.get(listed.address) === a.machine;
  if (!isAtItsAddress && b.volume.settings !== site.plan.home) return false;
  return a.machine.reach(address) === b.machine && site.routes.get(address) === b.machine;
}
