/** Network faults: one-way and two-way cuts, flapping, slow links and half-open connections. */
import { bothWays, directions } from '../cuts';
import type { Direction } from '../links';
import type { NamedFault, Ongoing, Scene } from './fault';
import { apiServerOf, described, leaderOf, lineUp, majorityOf, oneOf } from './victims';

const group = 'links';
/** Time for the other replicas to elect a leader and write. */
const ELECTION_MS = 1_500;

function othersThan({ cluster }: Scene, names: readonly string[]): readonly string[] {
  return cluster.replicas.filter((name) => !names.includes(name));
}

/** Blocks traffic in these directions. */
function cut(
  { cluster }: Scene,
  held: readonly Direction[],
  told: Pick<Ongoing, 'what' | 'targets'>,
): Ongoing {
  return { ...told, heal: cluster.cuts.add(held) };
}

function isolate(scene: Scene, name: string): Ongoing {
  const what = `${described(scene, name)} isolated`;
  return cut(scene, bothWays([name], othersThan(scene, [name])), { what, targets: [name] });
}

function deafen(scene: Scene, name: string): Ongoing {
  const what = `${described(scene, name)} cannot receive`;
  return cut(scene, directions(othersThan(scene, [name]), [name]), { what, targets: [name] });
}

function mute(scene: Scene, name: string): Ongoing {
  const what = `${described(scene, name)} cannot send`;
  return cut(scene, directions([name], othersThan(scene, [name])), { what, targets: [name] });
}

function delay({ cluster, given: { member, ms }, random }: Scene): Ongoing {
  const { replicas, links } = cluster;
  const delayMs = ms ?? 5 + random.below(95);
  const ways = member === undefined ? directions(replicas, replicas) : bothWays([member], replicas);
  const between = member === undefined ? 'all replicas' : `${member} and the replicas`;
  return {
    what: `${delayMs} ms latency between ${between}`,
    targets: member === undefined ? replicas : [member],
    heal: links.impose(ways, { delayMs }),
  };
}

function flap(scene: Scene): Ongoing {
  const [one = '', other = ''] = lineUp(scene);
  const ways = bothWays([one], [other]);
  let join: (() => void) | undefined;
  const toggle = (): void => {
    if (join === undefined) join = scene.cluster.cuts.add(ways);
    else {
      join();
      join = undefined;
    }
  };
  const timer = setInterval(toggle, scene.given.ms ?? 100 + scene.random.below(900));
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
  const isolated = isolate(scene, name);
  const resume = cluster.holds.pause(name);
  await new Promise((resolve) => setTimeout(resolve, ELECTION_MS));
  resume();
  return { ...isolated, what };
}

/** Links that carry no traffic. */
const PARTITIONS: readonly NamedFault[] = [
  {
    name: 'isolate',
    member: 'any',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'a member is partitioned from the replicas',
    begin: (scene) => isolate(scene, oneOf(scene)),
  },
  {
    name: 'deafen',
    member: 'any',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: a member can send to the replicas but not receive',
    begin: (scene) => deafen(scene, oneOf(scene)),
  },
  {
    name: 'mute',
    member: 'any',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: a member can receive from the replicas but not send',
    begin: (scene) => mute(scene, oneOf(scene)),
  },
  {
    name: 'isolate-leader',
    forMember: 'isolate',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'the leader is partitioned from all other replicas',
    begin: (scene) => isolate(scene, leaderOf(scene)),
  },
  {
    name: 'split',
    member: 'replica',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'a random minority of the replicas is partitioned',
    begin: (scene) => {
      const size = 1 + scene.random.below(majorityOf(scene) - 1);
      const few = lineUp(scene).slice(0, size);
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
    forMember: 'deafen',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: the leader can send but not receive',
    begin: (scene) => deafen(scene, leaderOf(scene)),
  },
  {
    name: 'mute-leader',
    forMember: 'mute',
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'one-way partition: the leader can receive but not send',
    begin: (scene) => mute(scene, leaderOf(scene)),
  },
  {
    name: 'wake-deposed',
    replicasMin: 3,
    group,
    needsPeers: true,
    lastsMs: [300, 3_000],
    summary: 'the leader is isolated and paused, and resumes after a new election',
    begin: wakeDeposed,
  },
  {
    name: 'bridge',
    member: 'replica',
    replicasMin: 3,
    group,
    needsPeers: true,
    lastsMs: [300, 20_000],
    summary: 'a partition in which only one replica reaches both sides',
    begin: (scene) => {
      const [middle = '', ...rest] = lineUp(scene);
      const half = Math.floor(rest.length / 2);
      const left = rest.slice(0, half);
      const right = rest.slice(half);
      const what = `${left.join(', ')} and ${right.join(', ')} connected only through ${middle}`;
      return cut(scene, bothWays(left, right), { what, targets: rest });
    },
  },
  {
    name: 'isolate-apiserver',
    member: 'apiserver',
    group,
    lastsMs: [300, 20_000],
    summary: 'an API server is partitioned from all replicas',
    begin: (scene) => {
      const name = apiServerOf(scene);
      const held = bothWays([name], scene.cluster.replicas);
      return cut(scene, held, { what: `${name} partitioned from the store`, targets: [name] });
    },
  },
];

/** Links that are degraded rather than cut. */
const BAD_LINKS: readonly NamedFault[] = [
  {
    name: 'flap',
    member: 'any',
    takes: ['ms'],
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'the link between two replicas flaps',
    begin: flap,
  },
  {
    name: 'delay',
    member: 'any',
    takes: ['ms'],
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'all links between replicas have 5 to 100 ms of latency',
    begin: delay,
  },
  {
    name: 'throttle',
    member: 'any',
    takes: ['bytesPerSecond'],
    group,
    needsPeers: true,
    lastsMs: [2_000, 20_000],
    summary: 'outbound bandwidth of the leader is limited to between 50 and 500 kB/s',
    begin: (scene) => {
      const name = scene.given.member ?? leaderOf(scene);
      const bytesPerSecond = scene.given.bytesPerSecond ?? (50 + scene.random.below(450)) * 1_000;
      const way = directions([name], othersThan(scene, [name]));
      const heal = scene.cluster.links.impose(way, { bytesPerSecond });
      const what = `${described(scene, name)} sends ${bytesPerSecond / 1_000} kB/s at most`;
      return { what, targets: [name], heal };
    },
  },
  {
    name: 'reset',
    member: 'any',
    takes: ['ms'],
    group,
    needsPeers: true,
    lastsMs: [1_000, 10_000],
    summary: "the leader's connections are reset twice a second",
    begin: (scene) => {
      const name = scene.given.member ?? leaderOf(scene);
      const others = othersThan(scene, [name]);
      const { links } = scene.cluster;
      const resetAll = (): void => others.forEach((other) => links.reset(name, other));
      resetAll();
      const timer = setInterval(resetAll, scene.given.ms ?? 500);
      const what = `connections of ${described(scene, name)} reset`;
      return { what, targets: [name], heal: () => clearInterval(timer) };
    },
  },
  {
    name: 'half-open',
    member: 'any',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: "the leader's connections become half-open: only one side sees them close",
    begin: (scene) => {
      const name = scene.given.member ?? leaderOf(scene);
      for (const other of othersThan(scene, [name])) scene.cluster.links.halfOpen(name, other);
      const what = `connections of ${described(scene, name)} half open`;
      return { what, targets: [name], heal: () => undefined };
    },
  },
];

/** The faults of the `links` group. */
export const LINK_FAULTS: readonly NamedFault[] = [...PARTITIONS, ...BAD_LINKS];
