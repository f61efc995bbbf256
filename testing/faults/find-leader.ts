/** Asks the replicas who leads. One that is cut off may still claim to, so others must agree. */
import { CommandError } from '../../base/failure';
import { RealClock } from '../../base/node';
import { delay } from '../../base/ports/clock';
import type { MemberStatus } from '../../store';
import type { AbortableKvClient } from '../../store/wire';
import type { Cluster } from '../../supervisor/cluster';
import type { Cuts } from './cuts';

const POLL_MS = 25;

/** What the search needs of a cluster. */
interface Members {
  readonly replicas: readonly string[];
  readonly supervised: Pick<Cluster, 'child'>;
  readonly cuts: Pick<Cuts, 'areConnected'>;
  storeClient(options: { readonly replica: string }): AbortableKvClient;
  whyDown(name: string): string;
}

type Statuses = ReadonlyMap<string, MemberStatus>;

/** Waits for a leader that a connected quorum follows, and returns its name. */
export async function findLeader(cluster: Members, timeoutMs: number): Promise<string> {
  const clock = new RealClock();
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const statuses = await statusesOf(cluster);
    const leader = cluster.replicas.find((name) => leadsQuorum(cluster, name, statuses));
    if (leader !== undefined) return leader;
    if (clock.monotonicMs() >= deadlineMs) {
      const roles = cluster.replicas.map(
        (name) => `${name}: ${statuses.get(name)?.role ?? `down (${cluster.whyDown(name)})`}`,
      );
      throw new CommandError(`No leader has a quorum after ${timeoutMs} ms (${roles.join(', ')}).`);
    }
    await delay(clock, POLL_MS);
  }
}

/** By name, of the replicas that respond. */
async function statusesOf(cluster: Members): Promise<Statuses> {
  const statuses = new Map<string, MemberStatus>();
  const asked = cluster.replicas.map(async (replica) => {
    const child = cluster.supervised.child(replica);
    if (child?.pid === undefined || child.isPaused) return;
    const client = cluster.storeClient({ replica });
    const [response] = await client.endpointStatus();
    client.close();
    if (response?.reachable === true) statuses.set(replica, response.status);
  });
  await Promise.all(asked);
  return statuses;
}

function leadsQuorum({ cuts, replicas }: Members, name: string, statuses: Statuses): boolean {
  const own = statuses.get(name);
  if (own?.role !== 'leader') return false;
  const supporters = [...statuses].filter(
    ([other, { leaderId }]) => leaderId === own.leaderId && cuts.areConnected(name, other),
  );
  return supporters.length > replicas.length / 2;
}
