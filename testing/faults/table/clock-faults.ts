/** Wall clock faults. No decision of the cluster may depend on wall time. */
import type { NamedFault, Ongoing, Scene } from './fault';
import { someOf } from './victims';

const HOUR_MS = 3_600_000;

function jump({ cluster, given, random }: Scene, names: readonly string[]): Ongoing {
  const clockOffsetMs = given.offsetMs ?? Math.round((random.unit() * 2 - 1) * HOUR_MS);
  const sizeMs = Math.abs(clockOffsetMs);
  const size = sizeMs < 60_000 ? `${sizeMs / 1_000} s` : `${Math.round(sizeMs / 60_000)} min`;
  const way = clockOffsetMs < 0 ? 'slow' : 'fast';
  return {
    what: `clock of ${names.join(', ')} ${size} ${way}`,
    targets: names,
    heal: cluster.conditions.impose(names, { clockOffsetMs }),
  };
}

/** The faults of the `clocks` group. */
export const CLOCK_FAULTS: readonly NamedFault[] = [
  {
    name: 'move-clock',
    member: 'any',
    takes: ['offsetMs'],
    group: 'clocks',
    lastsMs: [1_000, 20_000],
    summary: 'the wall clock of a process jumps by up to an hour, and back',
    begin: (scene) => jump(scene, [scene.given.member ?? scene.random.pick(scene.cluster.names)]),
  },
  {
    name: 'move-clocks',
    forMember: 'move-clock',
    takes: ['offsetMs'],
    group: 'clocks',
    lastsMs: [1_000, 20_000],
    summary: 'the wall clocks of a majority of the replicas jump together',
    begin: (scene) => jump(scene, someOf(scene, Math.ceil(scene.cluster.replicas.length / 2))),
  },
];
