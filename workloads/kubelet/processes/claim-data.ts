/** The files of claims. They belong to the PersistentVolume, and end with it or with the term. */
import {
  keyIn,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  watchChanges,
  type ControllerContext,
  type PersistentVolume,
  type Pod,
  type Watch,
  type EventRecorder,
} from '../../../apiserver/controllers';
import type { PodSandbox } from '../../pod-runtime';
import { LOCAL_PATH } from '../../storage';
import { annotation, PROVISIONED_BY } from '../../volume-annotations';

/** A path of a Node, as a volume names it. */
export type HostPath = NonNullable<PersistentVolume['spec']['hostPath']>;

/** The volumes that the Pods of one term have used. */
export class ClaimData {
  /** Follows the PersistentVolumes. */
  readonly watch: Watch = watchChanges(PERSISTENT_VOLUMES, (previous, current) => {
    if (previous && previous.metadata.uid !== current?.metadata.uid)
      this.#remove(previous.metadata.uid);
    // A new volume is Pending at first.
    if (!previous && current?.status.phase === 'Bound') this.#restored.add(current.metadata.uid);
    return [];
  });
  readonly #events: EventRecorder;
  readonly #volumeOf: (claimKey: string) => PersistentVolume | undefined;
  /** The uids of those that were bound before the term. */
  readonly #restored = new Set<string>();
  /** By the PersistentVolume's uid. */
  readonly #removals = new Map<string, () => Promise<void>>();
  #removing = Promise.resolve();

  constructor(context: ControllerContext) {
    const claims = context.lister(PERSISTENT_VOLUME_CLAIMS);
    const volumes = context.lister(PERSISTENT_VOLUMES);
    this.#events = context.recorder('kubelet');
    this.#volumeOf = (key) => volumes.get(claims.get(key)?.spec.volumeName ?? '');
  }

  /**
   * Gives a Pod's volume the files of its claim. Throws unless that is bound. `mountOnNode`
   * returns whether the Pod's Node can supply a path.
   */
  mount(
    pod: Pod,
    use: { volume: string; name: string },
    sandbox: PodSandbox,
    mountOnNode: (source: HostPath) => boolean,
  ): void {
    const volume = this.#volumeOf(keyIn(pod.metadata.namespace, use.name));
    if (volume === undefined) throw new Error(`claim "${use.name}" has no PersistentVolume`);
    const source = nodeSourceOf(volume);
    if (source !== undefined && mountOnNode(source)) return;
    const { uid } = volume.metadata;
    const lack = this.#removals.has(uid) ? undefined : this.#lackOf(volume);
    if (lack !== undefined) {
      this.#events.warning(pod, 'ProcessLimitation', `Claim "${use.name}" starts empty: ${lack}`);
    }
    this.#removals.set(uid, sandbox.shareVolume(use.volume, uid));
  }

  /** Call it after the Pods have ended. */
  close(): Promise<void> {
    for (const uid of this.#removals.keys()) this.#remove(uid);
    return this.#removing;
  }

  #lackOf(volume: PersistentVolume): string | undefined {
    if (this.#restored.has(volume.metadata.uid)) return 'a reset or fork restores no files';
    if (annotation(volume, PROVISIONED_BY) !== undefined) return undefined;
    return `the source of PersistentVolume "${volume.metadata.name}" is not mounted`;
  }

  #remove(uid: string): void {
    this.#removing = this.#removing.then(this.#removals.get(uid));
    this.#removals.delete(uid);
  }
}

/** Undefined for a volume that keelson has provisioned, whose files must end with it. */
function nodeSourceOf(volume: PersistentVolume): HostPath | undefined {
  if (annotation(volume, PROVISIONED_BY) === LOCAL_PATH) return undefined;
  const { hostPath, local } = volume.spec;
  return hostPath ?? (local && { path: local.path, type: 'Directory' });
}
