/** Processes that are killed, stopped, paused, or lose their supervisor. */
import type { Ending } from '../holds';
import { underway, type NamedFault, type Ongoing, type Scene } from './fault';
import { apiServerOf, described, followerOf, leaderOf, majorityOf, oneOf, someOf } from './victims';

const group = 'processes';

async function takeDown(
  scene: Scene,
  names: readonly string[],
  ending: Ending,
  verb: string,
): Promise<Ongoing> {
  const what = `${names.map((name) => described(scene, name)).join(', ')} ${verb}`;
  return { what, targets: names, heal: await scene.cluster.holds.takeDown(names, ending) };
}

/** Kills the processes with SIGKILL; healing restarts them. */
export function kill(scene: Scene, names: readonly string[]): Promise<Ongoing> {
  return takeDown(scene, names, 'SIGKILL', 'killed');
}

/** Stops the processes with SIGTERM; healing restarts them. */
function stop(scene: Scene, names: readonly string[]): Promise<Ongoing> {
  return takeDown(scene, names, 'SIGTERM', 'stopped');
}

/** Pauses a process with its connections open; healing resumes it. */
function pause(scene: Scene, name: string): Ongoing {
  const what = `${described(scene, name)} paused`;
  return { what, targets: [name], heal: scene.cluster.holds.pause(name) };
}

/** A rolling restart: stops each replica gracefully, calls `whileDown`, and starts it again. */
export async function restartEach(
  { cluster }: Scene,
  names: readonly string[],
  whileDown?: (name: string) => unknown,
): Promise<void> {
  for (const name of names) {
    const start = await cluster.holds.takeDown([name], 'request');
    try {
      whileDown?.(name);
    } finally {
      start();
    }
    await cluster.whenUp(name);
  }
}

/** The faults of the `processes` group, except power cuts. */
export const PROCESS_FAULTS: readonly NamedFault[] = [
  {
    name: 'kill',
    member: 'any',
    group,
    lastsMs: [1, 10_000],
    summary: 'SIGKILL of a member',
    begin: (scene) => kill(scene, [oneOf(scene)]),
  },
  {
    name: 'stop',
    member: 'any',
    group,
    lastsMs: [1, 3_000],
    summary: 'SIGTERM to a member, which shuts down gracefully',
    begin: (scene) => stop(scene, [oneOf(scene)]),
  },
  {
    name: 'pause',
    member: 'any',
    group,
    lastsMs: [100, 30_000],
    summary: 'SIGSTOP of a member',
    begin: (scene) => pause(scene, oneOf(scene)),
  },
  {
    name: 'kill-leader',
    forMember: 'kill',
    group,
    lastsMs: [1, 3_000],
    summary: 'SIGKILL of the leader',
    begin: (scene) => kill(scene, [leaderOf(scene)]),
  },
  {
    name: 'kill-follower',
    forMember: 'kill',
    group,
    needsPeers: true,
    lastsMs: [1, 10_000],
    summary: 'SIGKILL of a follower',
    begin: (scene) => kill(scene, [followerOf(scene)]),
  },
  {
    name: 'kill-majority',
    group,
    lastsMs: [1, 3_000],
    summary: 'SIGKILL of a majority of the replicas at once',
    begin: (scene) => kill(scene, someOf(scene, majorityOf(scene))),
  },
  {
    name: 'kill-all',
    group,
    lastsMs: [1, 1_000],
    summary: 'SIGKILL of all replicas at once',
    begin: (scene) => kill(scene, scene.cluster.replicas),
  },
  {
    name: 'stop-leader',
    forMember: 'stop',
    group,
    lastsMs: [1, 3_000],
    summary: 'SIGTERM to the leader, which transfers leadership first',
    begin: (scene) => stop(scene, [leaderOf(scene)]),
  },
  {
    name: 'stop-all',
    group,
    lastsMs: [1, 1_000],
    summary: 'SIGTERM to all replicas at once',
    begin: (scene) => stop(scene, scene.cluster.replicas),
  },
  {
    name: 'pause-leader',
    forMember: 'pause',
    group,
    lastsMs: [100, 30_000],
    summary: 'SIGSTOP of the leader',
    begin: (scene) => pause(scene, leaderOf(scene)),
  },
  {
    name: 'pause-follower',
    forMember: 'pause',
    group,
    needsPeers: true,
    lastsMs: [100, 30_000],
    summary: 'SIGSTOP of a follower',
    begin: (scene) => pause(scene, followerOf(scene)),
  },
  {
    name: 'restart-each',
    group,
    lastsMs: [1, 1],
    summary: 'a rolling restart: each replica shuts down gracefully and restarts',
    begin: (scene) => {
      const targets = scene.cluster.replicas;
      return underway(restartEach(scene, targets), 'replicas restarted in turn', targets);
    },
  },
  {
    name: 'kill-apiserver',
    member: 'apiserver',
    group,
    lastsMs: [1, 5_000],
    summary: 'SIGKILL of an API server',
    begin: (scene) => kill(scene, [apiServerOf(scene)]),
  },
  {
    name: 'lose-supervisor',
    group,
    lastsMs: [1, 1_000],
    summary: 'the supervisor dies: all processes exit and are restarted',
    begin: async ({ cluster }) => {
      const targets = cluster.names;
      const heal = await cluster.holds.takeDown(targets, 'lostSupervisor');
      return { what: 'supervisor killed', targets, heal };
    },
  },
];
