/** The `volume-attacher` controller answers for every CSI driver, since no driver's Pod runs. */
import {
  keyOf,
  NODES,
  VOLUME_ATTACHMENTS,
  watch,
  type Controller,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { isSimulated } from '../simulated-node';

/** Marks each VolumeAttachment to a simulated Node as attached. */
export function volumeAttacherController({ client, lister }: SimulationContext): Controller {
  const [attachments, nodes] = [lister(VOLUME_ATTACHMENTS), lister(NODES)];
  return {
    for: VOLUME_ATTACHMENTS,
    watches: [watch(NODES, ({ metadata }) => attachments.onNode(metadata.name).map(keyOf))],
    async reconcile(name) {
      const attachment = attachments.get(name);
      if (attachment === undefined || attachment.status.attached) return undefined;
      const node = nodes.get(attachment.spec.nodeName);
      if (node === undefined || !isSimulated(node)) return undefined;
      await client.updateStatus(VOLUME_ATTACHMENTS, { ...attachment, status: { attached: true } });
      return undefined;
    },
  };
}
