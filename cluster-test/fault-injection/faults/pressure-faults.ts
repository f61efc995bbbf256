/** Shortages of CPU time, capacity and descriptors. No process may exit because of one. */
import { openFilesLimit } from '../../../base/node';
import { flood } from '../load/connection-flood';
import { pause } from '../load/notebook';
import type { Ongoing } from '../../../testing/faults/table/fault';
import type { Fault, Scene } from './fault';
import { shuffled } from '../../../testing/faults/table/victims';

const group = 'pressure';
/** The usual soft limit on descriptors, and enough connections to exceed it. */
const OPEN_FILES_MAX = 1024;
const CONNECTIONS = 1_200;
const FLOODED_MAX = 3;
/** Between two freezes of some process, and the length of one. */
const THAWED_MS_MAX = 400;
const FROZEN_MS_MAX = 60;

/** Stops one process after another for a moment, until `signal` aborts. */
async function freezeAtRandom({ cluster, random }: Scene, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const name = random.pick(cluster.names);
    cluster.signal(name, 'SIGSTOP');
    await pause(random.below(FROZEN_MS_MAX));
    cluster.signal(name, 'SIGCONT');
    await pause(random.below(THAWED_MS_MAX));
  }
}

function preempt(scene: Scene): Ongoing {
  const { cluster, random } = scene;
  const stop = new AbortController();
  const lift = cluster.preempt(1 + random.below(2 ** 31));
  const freezing = freezeAtRandom(scene, stop.signal);
  // `heal` awaits it; it must not be an unhandled rejection before that.
  freezing.catch(() => undefined);
  const heal = (): Promise<void> => {
    stop.abort();
    lift();
    return freezing;
  };
  return { what: 'all threads and processes pause at random', targets: cluster.names, heal };
}

/** How many processes this one can flood at a time, and still serve its other clients. */
function floodedMax(): number {
  return Math.min(FLOODED_MAX, Math.floor((openFilesLimit() - OPEN_FILES_MAX) / CONNECTIONS));
}

function exhaustDescriptors({ cluster, random }: Scene): Ongoing {
  const targets = shuffled(cluster.names, random).slice(0, 1 + random.below(floodedMax()));
  const floods = targets.map((name) => flood(cluster.endpointOf(name), CONNECTIONS));
  const what = `${CONNECTIONS} connections each to ${targets.join(', ')}`;
  return { what, targets, heal: () => Promise.all(floods.map((close) => close())) };
}

/** The faults of the `pressure` group. */
export const PRESSURE_FAULTS: readonly Fault[] = [
  {
    name: 'preempt',
    group,
    lastsMs: [10_000, 30_000],
    usesNativePauses: true,
    summary: 'every thread and process pauses for up to 80 ms at random points',
    begin: preempt,
  },
  {
    name: 'overload',
    group,
    lastsMs: [5_000, 20_000],
    summary: '400 more clients write values of 100 KB',
    begin: ({ workloads, random }) => ({
      what: 'hundreds of writers of large values',
      targets: [],
      heal: workloads.overload(random),
    }),
  },
  {
    name: 'many-connections',
    group,
    lastsMs: [6_000, 20_000],
    openFilesMax: OPEN_FILES_MAX,
    summary: 'some processes get more connections than their 1,024 descriptors',
    obstacle: () =>
      floodedMax() < 1 ? `it needs ulimit -n ${CONNECTIONS + OPEN_FILES_MAX}` : undefined,
    begin: exhaustDescriptors,
  },
];
