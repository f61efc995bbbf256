/** Wall clock faults. No decision of the cluster may depend on wall time. */
import type { Fault, Ongoing, Scene } from './fault';
import { someOf } from './victims';

const HOUR_MS = 3_600_000;

function jump({ cluster, random }: Scene, names: readonly string[]): Ongoing {
  const clockOffsetMs = Math.round((random.unit() * 2 - 1) * HOUR_MS);
  for (const name of names) cluster.afflict(name, { clockOffsetMs });
  const minutes = Math.round(Math.abs(clockOffsetMs) / 60_000);
  const way = clockOffsetMs < 0 ? 'slow' : 'fast';
  return {
    what: `clock of ${names.join(', ')} ${minutes} min ${way}`,
    targets: names,
    heal: () => {
      for (const name of names) cluster.afflict(name, { clockOffsetMs: 0 });
    },
  };
}

/** The faults of the `clocks` group. */
export const CLOCK_FAULTS: readonly Fault[] = [
  {
    name: 'move-clock',
    group: 'clocks',
    lastsMs: [1_000, 20_000],
    summary: 'the wall clock of a process jumps by up to an hour, and back',
    begin: (scene) => {
      const { apiServers, replicas } = scene.cluster;
      const names = [...replicas, ...apiServers.map(({ name }) => name)];
      return jump(scene, [scene.random.pick(names)]);
    },
  },
  {
    name: 'move-clocks',
    group: 'clocks',
    lastsMs: [1_000, 20_000],
    summary: 'the wall clocks of a majority of the replicas jump together',
    begin: (scene) => jump(scene, someOf(scene, Math.ceil(scene.cluster.replicas.length / 2))),
  },
];
