/** All faults of a campaign: its own, and those that `cluster.inject` knows. */
import type { InjectableFault } from '../../faults/injection';
import { COPY_FAULTS } from './copy-faults';
import { HOLDER_FAULT } from './holder-fault';
import { LEASE_FAULT } from './lease-fault';
import { drawMs, type CampaignFault } from './scene';
import { WATCH_FAULTS } from './watch-faults';
import { WRITE_FAULTS } from './write-faults';

/** The faults that hit the copies. */
export const OWN_FAULTS: readonly CampaignFault[] = [
  HOLDER_FAULT,
  LEASE_FAULT,
  ...WRITE_FAULTS,
  ...WATCH_FAULTS,
  ...COPY_FAULTS,
];

/** Long enough for the members to notice it. A longer fault would only keep the copies waiting. */
const CLUSTER_FAULT_MS = { least: 1500, most: 4000 };

/** A fault of the cluster, which lasts for a few seconds. */
export function clusterFault({ name, group, summary, lastsMs }: InjectableFault): CampaignFault {
  const [least = 0, most = 0] = lastsMs.map((ms) =>
    Math.min(Math.max(ms, CLUSTER_FAULT_MS.least), CLUSTER_FAULT_MS.most),
  );
  const run: CampaignFault['run'] = async (scene) => {
    const fault = await scene.cluster.inject(name, { seed: String(scene.random.below(2 ** 32)) });
    scene.say(fault.what);
    await scene.wait(drawMs(scene, least, most));
    await fault.undo();
    await scene.cluster.heal();
    scene.say('healed');
    return true;
  };
  return { name, group, summary, run };
}
