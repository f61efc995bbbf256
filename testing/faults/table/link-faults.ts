/** Network faults: one-way and two-way cuts, flapping, slow links and half-open connections. */
import type { Direction } from '../links';
import type { Fault, Ongoing, Scene } from './fault';
import { described, leaderOf, majorityOf, shuffled, someOf } from './victims';

const group = 'links';
/** Time for the other replicas to elect a leader and write. */
const ELECTION_MS = 1_500;

/** The directions from each of `from` to each of `to`. */
function directions(from: readonly string[], to: readonly string[]): readonly Direction[] {
  return from.flatMap((one) =>
    to.filter((other) => other !== one).map((to) => ({ from: one, to })),
  );
}

function bothWays(some: readonly string[], others: readonly string[]): readonly Direction[] {
  return [...directions(some, others), ...directions(others, some)];
}

function othersThan({ cluster }: Scene, names: readonly string[]): readonly string[] {
  return cluster.replicas.filter((name) => !names.includes(name));
}

/** Blocks traffic in these directions. */
function cut(
  { cluster }: Scene,
  held: readonly Direction[],
  told: Pick<Ongoing, 'what' | 'targets'>,
): Ongoing {
  return { ...told, heal: cluster.links.impose(held, { isHeld: true }) };
}

function flap(scene: Scene): Ongoing {
  const [one = '', other = ''] = someOf(scene, 2);
  const ways = bothWays([one], [other]);
  let join: (() => void) | undefined;
  const toggle = (): void => {
    if (join === undefined) join = scene.cluster.links.impose(ways, { isHeld: true });
    else {
      join();
      join = undefined;
    }
  };
  const timer = setInterval(toggle, 100 + scene.random.below(900));
  const heal = (): void => {
    clearInterval(timer);
    join?.();
  };
  return { what: `link between ${one} and ${other} flapping`, targets: [one, other], heal };
}

/**
 * Pauses and isolates the leader while the others elect a new one. It then resumes with requests in
 * its sockets and no way to learn that it was deposed, and must not serve them from stale state.
 */
async function wakeDeposed(scene: Scene): Promise<Ongoing> {
  const { cluster } = scene;
  const name = leaderOf(scene);
  const what = `${described(scene, name)} isolated, paused and resumed`;
  const ongoing = cut(scene, bothWays([name], othersThan(scene, [name])), {
    what,
    targets: [name],
  });
  cluster.process(name).pause();
  await new Promise((resolve) => setTimeout(resolve, ELECTION_MS));
  cluster.process(name).resume();
  return ongoing;
}

/** Links that carry no traffic. */
const PARTITIONS: readonly Fault[] = [
  {
    name: 'isolate-leader',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'the leader is partitioned from all other replicas',
    begin: (scene) => {
      const name = leaderOf(scene);
      const what = `${described(scene, name)} isolated`;
      return cut(scene, bothWays([name], othersThan(scene, [name])), { what, targets: [name] });
    },
  },
  {
    name: 'split',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'a random minority of the replicas is partitioned',
    begin: (scene) => {
      const few = someOf(scene, 1 + scene.random.below(majorityOf(scene) - 1));
      const what = `${few.join(', ')} isolated`;
      return cut(scene, bothWays(few, othersThan(scene, few)), { what, targets: few });
    },
  },
  {
    name: 'shatter',
    group,
    needsPeers: true,
    lastsMs: [300, 5_000],
    summary: 'no replica reaches any other',
    begin: (scene) => {
      const { replicas } = scene.cluster;
      const told = { what: 'all replicas partitioned from each other', targets: replicas };
      return cut(scene, directions(replicas, replicas), told);
    },
  },
  {
    name: 'deafen-leader',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: the leader can send but not receive',
    begin: (scene) => {
      const name = leaderOf(scene);
      const what = `${described(scene, name)} cannot receive`;
      return cut(scene, directions(othersThan(scene, [name]), [name]), { what, targets: [name] });
    },
  },
  {
    name: 'mute-leader',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: the leader can receive but not send',
    begin: (scene) => {
      const name = leaderOf(scene);
      const what = `${described(scene, name)} cannot send`;
      return cut(scene, directions([name], othersThan(scene, [name])), { what, targets: [name] });
    },
  },
  {
    name: 'wake-deposed',
    group,
    needsPeers: true,
    lastsMs: [300, 3_000],
    summary: 'the leader is isolated and paused, and resumes after a new election',
    begin: wakeDeposed,
  },
  {
    name: 'bridge',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'a partition in which only one replica reaches both sides',
    begin: (scene) => {
      const [middle = '', ...rest] = shuffled(scene.cluster.replicas, scene.random);
      const half = Math.floor(rest.length / 2);
      const left = rest.slice(0, half);
      const right = rest.slice(half);
      const what = `${left.join(', ')} and ${right.join(', ')} connected only through ${middle}`;
      return cut(scene, bothWays(left, right), { what, targets: rest });
    },
  },
  {
    name: 'isolate-apiserver',
    group,
    lastsMs: [300, 20_000],
    summary: 'an API server is partitioned from all replicas',
    begin: (scene) => {
      const { name } = scene.random.pick(scene.cluster.apiServers);
      const held = bothWays([name], scene.cluster.replicas);
      return cut(scene, held, { what: `${name} partitioned from the store`, targets: [name] });
    },
  },
];

/** Links that are degraded rather than cut. */
const BAD_LINKS: readonly Fault[] = [
  {
    name: 'flap',
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'the link between two replicas flaps',
    begin: flap,
  },
  {
    name: 'delay',
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'all links between replicas have 5 to 100 ms of latency',
    begin: ({ cluster, random }) => {
      const targets = cluster.replicas;
      const delayMs = 5 + random.below(95);
      const heal = cluster.links.impose(directions(targets, targets), { delayMs });
      const what = `${delayMs} ms latency between all replicas`;
      return { what, targets, heal };
    },
  },
  {
    name: 'throttle',
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'outbound bandwidth of the leader is limited to between 50 and 500 kB/s',
    begin: (scene) => {
      const name = leaderOf(scene);
      const bytesPerSecond = (50 + scene.random.below(450)) * 1_000;
      const way = directions([name], othersThan(scene, [name]));
      const heal = scene.cluster.links.impose(way, { bytesPerSecond });
      const what = `${described(scene, name)} sends ${bytesPerSecond / 1_000} kB/s at most`;
      return { what, targets: [name], heal };
    },
  },
  {
    name: 'reset',
    group,
    needsPeers: true,
    lastsMs: [1_000, 10_000],
    summary: "the leader's connections are reset twice a second",
    begin: (scene) => {
      const name = leaderOf(scene);
      const others = othersThan(scene, [name]);
      const { links } = scene.cluster;
      const timer = setInterval(() => others.forEach((other) => links.reset(name, other)), 500);
      const what = `connections of ${described(scene, name)} reset`;
      return { what, targets: [name], heal: () => clearInterval(timer) };
    },
  },
  {
    name: 'half-open',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: "the leader's connections become half-open: only one side sees them close",
    begin: (scene) => {
      const name = leaderOf(scene);
      for (const other of othersThan(scene, [name])) scene.cluster.links.halfOpen(name, other);
      const what = `connections of ${described(scene, name)} half open`;
      return { what, targets: [name], heal: () => undefined };
    },
  },
];

/** The faults of the `links` group. */
export const LINK_FAULTS: readonly Fault[] = [...PARTITIONS, ...BAD_LINKS];
