/** Processes that are killed, stopped, paused, or lose their supervisor. */
import type { SupervisedChild } from '../../../supervisor/children/supervised-child';
import type { Fault, Ongoing, Scene } from './fault';
import { described, followerOf, leaderOf, majorityOf, someOf } from './victims';

const group = 'processes';

/** Kills the processes with SIGKILL; healing restarts them. */
export async function kill(scene: Scene, names: readonly string[]): Promise<Ongoing> {
  const what = `${names.map((name) => described(scene, name)).join(', ')} killed`;
  const victims = names.map((name) => scene.cluster.process(name));
  await Promise.all(victims.map((victim) => victim.kill()));
  return { what, targets: names, heal: () => startAll(victims) };
}

function startAll(victims: readonly SupervisedChild[]): void {
  for (const victim of victims) victim.start();
}

/** Stops the replicas with SIGTERM, after which their WALs are checked; healing restarts them. */
async function stop(scene: Scene, names: readonly string[]): Promise<Ongoing> {
  const what = `${names.map((name) => described(scene, name)).join(', ')} stopped`;
  const victims = names.map((name) => scene.cluster.process(name));
  await Promise.all(victims.map((victim) => victim.kill('SIGTERM')));
  return { what, targets: names, heal: () => startAll(victims) };
}

/** Pauses a process with its connections open; healing resumes it. */
function pause(scene: Scene, name: string): Ongoing {
  const victim = scene.cluster.process(name);
  victim.pause();
  const what = `${described(scene, name)} paused`;
  return { what, targets: [name], heal: () => victim.resume() };
}

/** A rolling restart: stops each replica gracefully and starts it again. */
async function restartEach({ cluster }: Scene): Promise<void> {
  // Resolve the processes first: some may have left the cluster by the time it is their turn.
  for (const process of cluster.replicas.map((name) => cluster.process(name))) {
    await process.stop();
    process.start();
    await process.ready();
  }
}

/** The faults of the `processes` group, except power cuts. */
export const PROCESS_FAULTS: readonly Fault[] = [
  {
    name: 'kill-leader',
    group,
    lastsMs: [1, 3_000],
    summary: 'SIGKILL of the leader',
    begin: (scene) => kill(scene, [leaderOf(scene)]),
  },
  {
    name: 'kill-follower',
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
    group,
    lastsMs: [100, 30_000],
    summary: 'SIGSTOP of the leader',
    begin: (scene) => pause(scene, leaderOf(scene)),
  },
  {
    name: 'pause-follower',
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
      const done = restartEach(scene);
      // `heal` awaits it; it must not be an unhandled rejection before that.
      done.catch(() => undefined);
      const targets = scene.cluster.replicas;
      return { what: 'replicas restarted in turn', targets, heal: () => done };
    },
  },
  {
    name: 'kill-apiserver',
    group,
    lastsMs: [1, 5_000],
    summary: 'SIGKILL of an API server',
    begin: (scene) => kill(scene, [scene.random.pick(scene.cluster.apiServers).name]),
  },
  {
    name: 'lose-supervisor',
    group,
    lastsMs: [1, 1_000],
    summary: 'the supervisor dies: all processes exit and are restarted',
    begin: async ({ cluster }) => {
      const targets = [...cluster.replicas, ...cluster.apiServers.map(({ name }) => name)];
      const victims = targets.map((name) => cluster.process(name));
      await Promise.all(victims.map((victim) => victim.abandon()));
      return { what: 'supervisor killed', targets, heal: () => startAll(victims) };
    },
  },
];
