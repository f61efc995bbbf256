/** What a seed such as `admin.17` draws before it starts: the settings of two clusters. */
import { SeededRandom, type Random } from '../../../base/ports/random';
import { shownToken } from '../../../runtime/etcd/member/empty-start';
import { DEFAULT_TOKEN, etcdIdentityOf } from '../../../setup/data-dir/etcd/identity';
import type { MemberAddress } from '../../../store/membership';

/** The flags of `keelson etcd` that all members of a cluster share, and the IDs that follow. */
export interface ClusterSettings {
  readonly clusterId: string;
  /** As the status shows it: empty for the default. */
  readonly token: string | undefined;
  readonly members: readonly MemberAddress[];
  readonly isSelfHealing: boolean;
  readonly hasBackups: boolean;
}

export interface AdminPlan {
  readonly size: number;
  readonly pace: 'busy' | 'calm';
  /** The cluster that the administrator runs. */
  readonly home: ClusterSettings;
  /** Another cluster, whose settings have some of the same addresses. */
  readonly neighbour: ClusterSettings;
}

/** Whether the seed is one such as `admin.17`. */
export function isAdminSeed(seed: string): boolean {
  return seed.startsWith('admin.');
}

export function drawPlan(seed: string): AdminPlan {
  const random = new SeededRandom(`${seed}/plan`);
  const size = random.pick([3, 3, 3, 3, 5]);
  const names = Array.from({ length: size }, (_, i) => `r${i + 1}`);
  const token = random.pick([DEFAULT_TOKEN, 'home']);
  const home = {
    ...identitiesOf(new Map(names.map((name) => [name, name])), token),
    isSelfHealing: random.unit() < 0.75,
    hasBackups: random.unit() < 0.6,
  };
  const neighbour = drawNeighbour(random, names, token);
  return { size, pace: random.pick(['busy', 'calm']), home, neighbour };
}

/** With the same names, only the token tells the two clusters apart. */
function drawNeighbour(random: Random, homeNames: string[], homeToken: string): ClusterSettings {
  const hasSameNames = random.unit() < 0.5;
  const token = hasSameNames || random.unit() < 0.5 ? 'neighbour' : homeToken;
  const entries = homeNames.slice(0, random.pick([1, 3])).map((name, i): [string, string] => {
    const isShared = i === 0 || random.unit() < 0.6;
    return [hasSameNames ? name : `n${i + 1}`, isShared ? name : `n${i + 1}`];
  });
  return { ...identitiesOf(new Map(entries), token), isSelfHealing: false, hasBackups: false };
}

function identitiesOf(
  hosts: ReadonlyMap<string, string>,
  initialClusterToken: string,
): Pick<ClusterSettings, 'clusterId' | 'token' | 'members'> {
  const entries = [...hosts].map(([name, host]) => ({ name, url: `http://${host}:2380` }));
  const flags = {
    name: entries[0]?.name,
    initialAdvertisePeerUrls: entries[0]?.url,
    initialCluster: entries.map(({ name, url }) => `${name}=${url}`).join(),
    initialClusterToken,
  };
  const identity = etcdIdentityOf(flags);
  const { clusterId, members } = identity;
  return { clusterId, members, token: shownToken(flags, identity) };
}
