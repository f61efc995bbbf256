/**
 * The `attach-detach` controller keeps a VolumeAttachment for each simulated Node on which a Pod
 * needs a CSI volume. A volume that serves one Node is attached to the next only after it is
 * detached, and until then the Pods there get a Multi-Attach Event. A key is a volume's name.
 */
import { hexDigest } from '../../base/digest';
import {
  CSI_DRIVERS,
  isPodTerminal,
  keyOf,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  VOLUME_ATTACHMENTS,
  watch,
  watchChanges,
  type Controller,
  type Draft,
  type EventRecorder,
  type Lister,
  type Node,
  type PersistentVolume,
  type Pod,
  type Requeue,
  type VolumeAttachment,
} from '../../apiserver/controllers';
import { attachmentsIn, isAttached, volumeNameOf, type Attachments } from '../attachments';
import type { SimulationContext } from '../context';
import { announceOnce, warning } from '../notices';
import { hasFailed, isSimulated } from '../simulated-node';
import { servesManyNodes } from '../volume-matching';

/** How long a failed Node, which cannot report an unmount, keeps a volume that no Pod needs. */
const FORCE_DETACH_MS = 6 * 60_000;
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
/** Attachments with other names are a user's. */
const GENERATED_NAME = /^csi-[\da-f]{64}$/;

type PodsByNode = ReadonlyMap<string, readonly Pod[]>;

export function attachDetachController(context: SimulationContext): Controller {
  const attachments = attachmentsIn(context);
  const pods = context.lister(PODS);
  const volumes = context.lister(VOLUMES);
  const stored = context.lister(VOLUME_ATTACHMENTS);
  const reconciler = new AttachDetach(context, attachments);
  const volumesOf = (pod: Pod): string[] => attachments.neededBy(pod).map(keyOf);
  return {
    watches: [
      watch(VOLUMES, attachments.aliasesOf),
      watch(PODS, volumesOf),
      watch(CLAIMS, ({ spec }) => (spec.volumeName === undefined ? [] : [spec.volumeName])),
      watch(CSI_DRIVERS, () => volumes.keys()),
      watch(NODES, ({ metadata: { name } }) => [
        ...pods.onNode(name).flatMap(volumesOf),
        ...stored.onNode(name).map(volumeNameOf),
      ]),
      watchChanges(VOLUME_ATTACHMENTS, (previous, current) => {
        if (previous !== undefined) reconciler.attachmentChanged(previous, current);
        return attachments.aliasesOf(volumeNameOf(current ?? (previous as VolumeAttachment)));
      }),
    ],
    reconcile: (name) => reconciler.sync(name),
  };
}

class AttachDetach {
  readonly #context: SimulationContext;
  readonly #attachments: Attachments;
  readonly #nodes: Lister<Node>;
  readonly #volumes: Lister<PersistentVolume>;
  readonly #events: EventRecorder;
  /** By volume: the uids of the Pods that have got their Multi-Attach Event. */
  readonly #reported = new Map<string, ReadonlySet<string>>();
  /** By uid: since when an attachment to a failed Node has been unneeded. */
  readonly #unneededMs = new Map<string, number>();

  constructor(context: SimulationContext, attachments: Attachments) {
    this.#context = context;
    this.#attachments = attachments;
    this.#nodes = context.lister(NODES);
    this.#volumes = context.lister(VOLUMES);
    this.#events = context.recorder('attachdetach-controller');
  }

  attachmentChanged(previous: VolumeAttachment, current: VolumeAttachment | undefined): void {
    if (current === undefined) this.#unneededMs.delete(previous.metadata.uid);
    if (current === undefined || !isAttached(current) || isAttached(previous)) return;
    const name = volumeNameOf(current);
    const message = `AttachVolume.Attach succeeded for volume "${name}" `;
    for (const pod of this.#podsByNode(name).get(current.spec.nodeName) ?? []) {
      this.#events.normal(pod, 'SuccessfulAttachVolume', message);
    }
  }

  async sync(name: string): Promise<Requeue | undefined> {
    if (name === '') return undefined;
    let requeueAfterMs = Infinity;
    const needs = this.#podsByNode(name);
    for (const attachment of this.#attachments.of(name)) {
      const leftMs = this.#untilDetachMs(attachment, needs.has(attachment.spec.nodeName));
      requeueAfterMs = Math.min(requeueAfterMs, leftMs);
      if (leftMs > 0) continue;
      // The deletion causes the next reconcile.
      await this.#context.client.delete(VOLUME_ATTACHMENTS, attachment);
      return undefined;
    }
    const volume = this.#volumes.get(name);
    if (volume === undefined) this.#reported.delete(name);
    else await this.#attach(volume, needs);
    return requeueAfterMs === Infinity ? undefined : { requeueAfterMs };
  }

  #untilDetachMs(attachment: VolumeAttachment, isNeeded: boolean): number {
    const { metadata, spec } = attachment;
    const node = this.#nodes.get(spec.nodeName);
    const isManaged = GENERATED_NAME.test(metadata.name) && (!node || isSimulated(node));
    if (!isManaged || isNeeded || metadata.deletionTimestamp !== undefined) {
      this.#unneededMs.delete(metadata.uid);
      return Infinity;
    }
    const isOutOfService = node?.spec.taints?.some(({ key }) => key === OUT_OF_SERVICE) === true;
    if (node === undefined || !hasFailed(node) || isOutOfService) return 0;
    const nowMs = this.#context.clock.wallMs();
    const sinceMs = this.#unneededMs.getOrInsert(metadata.uid, nowMs);
    return sinceMs + FORCE_DETACH_MS - nowMs;
  }

  async #attach(volume: PersistentVolume, needs: PodsByNode): Promise<void> {
    const { client } = this.#context;
    const { name } = volume.metadata;
    const reported = new Set<string>();
    const isUser = (pod: Pod): boolean => this.#attachments.neededBy(pod).map(keyOf).includes(name);
    for (const [node, all] of needs) {
      const pods = all.filter(isUser);
      const existing = this.#attachments.of(name);
      const holders = existing.map(({ spec }) => spec.nodeName);
      if (pods.length === 0 || holders.includes(node)) continue;
      if (holders.length === 0 || servesManyNodes(volume)) {
        await client.create(VOLUME_ATTACHMENTS, attachmentOf(volume, node));
        continue;
      }
      const users = holders.flatMap((holder) => needs.get(holder) ?? []).map(nameOf);
      const cause =
        users.length === 0
          ? "Volume is already exclusively attached to one node and can't be attached to another"
          : `Volume is already used by pod(s) ${users.join(', ')}`;
      const message = `Multi-Attach error for volume "${name}" ${cause}`;
      for (const pod of pods) {
        reported.add(pod.metadata.uid);
        if (this.#reported.get(name)?.has(pod.metadata.uid) === true) continue;
        await announceOnce(client, this.#events, pod, warning('FailedAttachVolume', message));
      }
    }
    this.#reported.set(name, reported);
  }

  /** Running Pods come first: they have the volume, if their attachment is missing. */
  #podsByNode(volume: string): PodsByNode {
    const rank = ({ status }: Pod): number => (status.phase === 'Running' ? 0 : 1);
    const byNode = new Map<string, Pod[]>();
    for (const pod of this.#attachments.podsOf(volume).toSorted((a, b) => rank(a) - rank(b))) {
      const node = this.#nodes.get(pod.spec.nodeName ?? '');
      if (node === undefined || !isSimulated(node) || hasStopped(pod)) continue;
      byNode.getOrInsert(nameOf(node), []).push(pod);
    }
    return byNode;
  }
}

function nameOf({ metadata }: Pod | Node): string {
  return metadata.name;
}

/** A deleted Pod on a failed Node still reports running containers, and so keeps its volumes. */
function hasStopped(pod: Pod): boolean {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
  const isRunning = [...initContainerStatuses, ...containerStatuses].some(
    ({ state }) => state?.running !== undefined,
  );
  return isPodTerminal(pod) || (pod.metadata.deletionTimestamp !== undefined && !isRunning);
}

/** The name is the one that Kubernetes computes. */
function attachmentOf(volume: PersistentVolume, nodeName: string): Draft<VolumeAttachment> {
  const { driver = '', volumeHandle = '' } = volume.spec.csi ?? {};
  const hash = hexDigest('sha256', `${volumeHandle}${driver}${nodeName}`);
  return {
    metadata: { name: `csi-${hash}` },
    spec: { attacher: driver, nodeName, source: { persistentVolumeName: volume.metadata.name } },
  };
}
