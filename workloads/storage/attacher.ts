/** The `volume-attacher` controller answers for the CSI drivers, since no driver's Pod runs. */
import {
  CSI_DRIVERS,
  keyOf,
  NODES,
  PERSISTENT_VOLUMES,
  VOLUME_ATTACHMENTS,
  watch,
  type Controller,
  type VolumeAttachment,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { isSimulated } from '../simulated-node';

/**
 * Marks a VolumeAttachment to a simulated Node as attached, if its driver is simulated: one that a
 * PersistentVolume, a CSIDriver or the attachment's inline volume names.
 */
export function volumeAttacherController({ client, lister }: SimulationContext): Controller {
  const attachments = lister(VOLUME_ATTACHMENTS);
  const nodes = lister(NODES);
  const drivers = lister(CSI_DRIVERS);
  const volumesOf = lister(PERSISTENT_VOLUMES).index('driver', ({ spec }) => [
    spec.csi?.driver ?? '',
  ]);
  const waitingFor = attachments.index('waiting', ({ spec, status }) =>
    status.attached ? [] : [spec.attacher],
  );
  const hasDriver = ({ spec: { attacher, source } }: VolumeAttachment): boolean =>
    source.persistentVolumeName === undefined ||
    drivers.get(attacher) !== undefined ||
    volumesOf(attacher).length > 0;
  return {
    for: VOLUME_ATTACHMENTS,
    watches: [
      watch(NODES, ({ metadata }) => attachments.onNode(metadata.name).map(keyOf)),
      watch(PERSISTENT_VOLUMES, ({ spec }) => waitingFor(spec.csi?.driver ?? '').map(keyOf)),
      watch(CSI_DRIVERS, ({ metadata }) => waitingFor(metadata.name).map(keyOf)),
    ],
    async reconcile(name) {
      const attachment = attachments.get(name);
      if (attachment === undefined || attachment.status.attached) return undefined;
      const node = nodes.get(attachment.spec.nodeName);
      if (node === undefined || !isSimulated(node) || !hasDriver(attachment)) return undefined;
      await client.updateStatus(VOLUME_ATTACHMENTS, { ...attachment, status: { attached: true } });
      return undefined;
    },
  };
}
