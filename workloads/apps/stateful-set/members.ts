/** The writes of a StatefulSet to its Pods and claims, each with the Event that it causes. */
import {
  keyIn,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  type Client,
  type ControllerContext,
  type ControllerRevision,
  type EventRecorder,
  type Lister,
  type PersistentVolumeClaim,
  type Pod,
  type StatefulSet,
} from '../../../apiserver/controllers';
import { isApiError } from '../../../apiserver/machinery/status';
import { oversizeError } from '../../pod-limit';
import { claimsOf, isDoomed, missingClaims, withRetention, type FindClaim } from './claims';
import {
  hasAllClaims,
  identityLabels,
  newPod,
  POD_NAME_LABEL,
  podName,
  withClaims,
} from './identity';

const REASONS = { create: 'Create', update: 'Update', delete: 'Delete' } as const;

type Verb = keyof typeof REASONS;

/** Creates, repairs and deletes the members of StatefulSets. */
export class Members {
  readonly #client: Client;
  readonly #claims: Lister<PersistentVolumeClaim>;
  readonly #events: EventRecorder;

  constructor(context: ControllerContext) {
    this.#client = context.client;
    this.#claims = context.lister(PERSISTENT_VOLUME_CLAIMS);
    this.#events = context.recorder('statefulset-controller');
  }

  /** Whether the set asks for more Pods than are simulated, which it reports as a failure. */
  rejectsOversize(set: StatefulSet, ordinal: number): boolean {
    const error = oversizeError(set.spec.replicas ?? 1);
    if (error !== undefined)
      this.#fail(set, 'create', `Pod ${podName(set, ordinal)}`, error.message);
    return error !== undefined;
  }

  /** Creates the claims and then the Pod, unless an earlier claim has yet to disappear. */
  async create(set: StatefulSet, ordinal: number, revision: ControllerRevision): Promise<void> {
    const name = podName(set, ordinal);
    for (const claim of claimsOf(set, name, this.#finder(set))) {
      if (isDoomed(set, claim, name)) return;
      if (claim.metadata.deletionTimestamp === undefined) continue;
      this.#fail(set, 'create', `Pod ${name}`, `pvc ${claim.metadata.name} is being deleted`);
      return;
    }
    await this.#write(set, 'create', name, async () => {
      await this.#createClaims(set, name);
      await this.#client.create(PODS, newPod(set, ordinal, revision));
    });
  }

  /** Creates the claims that a Pending Pod lacks. */
  async supplyClaims(set: StatefulSet, pod: Pod): Promise<void> {
    if (pod.status.phase === 'Pending') await this.#createClaims(set, pod.metadata.name);
  }

  /**
   * Restores a Pod's labels, its volumes and the owners of its claims; usually nothing. The API
   * rejects a change of volumes, so such a Pod stops the set until a user deletes it.
   */
  async repair(set: StatefulSet, ordinal: number, pod: Pod): Promise<void> {
    const { metadata, spec } = pod;
    const hasLabels = metadata.labels?.[POD_NAME_LABEL] === metadata.name;
    const hasVolumes = hasAllClaims(set, pod);
    if (hasLabels && hasVolumes && this.#misowned(set, pod, false).length === 0) return;
    await this.#write(set, 'update', metadata.name, async () => {
      if (!hasVolumes) await this.#createClaims(set, metadata.name);
      await this.#updateClaims(this.#misowned(set, pod, false));
      if (hasLabels && hasVolumes) return;
      const labels = { ...metadata.labels, ...(!hasLabels && identityLabels(set, ordinal)) };
      const volumes = hasVolumes ? spec.volumes : withClaims(set, metadata.name, spec.volumes);
      await this.#client.update(PODS, {
        ...pod,
        metadata: { ...metadata, labels },
        spec: { ...spec, volumes },
      });
    });
  }

  /** Makes a surplus Pod the owner of its claims, if they are to be deleted with it. */
  async handOverClaims(set: StatefulSet, pod: Pod): Promise<void> {
    await this.#updateClaims(this.#misowned(set, pod, true));
  }

  /** Deletes a Pod. Its claims stay, unless it owns them. */
  async delete(set: StatefulSet, pod: Pod): Promise<void> {
    await this.#write(set, 'delete', pod.metadata.name, () => this.#client.delete(PODS, pod));
  }

  #finder({ metadata }: StatefulSet): FindClaim {
    return (name) => this.#claims.get(keyIn(metadata.namespace, name));
  }

  /** The claims whose owners differ from the retention policy, as they should be. */
  #misowned(set: StatefulSet, pod: Pod, isSurplus: boolean): PersistentVolumeClaim[] {
    return claimsOf(set, pod.metadata.name, this.#finder(set)).flatMap(
      (claim) => withRetention(claim, { set, pod, isSurplus }) ?? [],
    );
  }

  async #updateClaims(claims: readonly PersistentVolumeClaim[]): Promise<void> {
    for (const claim of claims) await this.#client.update(PERSISTENT_VOLUME_CLAIMS, claim);
  }

  async #createClaims(set: StatefulSet, pod: string): Promise<void> {
    for (const claim of missingClaims(set, pod, this.#finder(set))) {
      const subject = `Claim ${claim.metadata.name ?? ''}`;
      try {
        await this.#client.create(PERSISTENT_VOLUME_CLAIMS, claim);
      } catch (error) {
        if (isApiError(error))
          this.#fail(set, 'create', `${subject} for Pod ${pod}`, error.message);
        throw error;
      }
      const message = `create ${subject} Pod ${pod} in StatefulSet ${set.metadata.name} success`;
      this.#events.normal(set, 'SuccessfulCreate', message);
    }
  }

  async #write(
    set: StatefulSet,
    verb: Verb,
    pod: string,
    write: () => Promise<unknown>,
  ): Promise<void> {
    try {
      await write();
    } catch (error) {
      const isRace = isApiError(error, 'AlreadyExists') || isApiError(error, 'Conflict');
      if (!isRace && isApiError(error)) this.#fail(set, verb, `Pod ${pod}`, error.message);
      throw error;
    }
    const message = `${verb} Pod ${pod} in StatefulSet ${set.metadata.name} successful`;
    this.#events.normal(set, `Successful${REASONS[verb]}`, message);
  }

  #fail(set: StatefulSet, verb: Verb, subject: string, why: string): void {
    const message = `${verb} ${subject} in StatefulSet ${set.metadata.name} failed error: ${why}`;
    this.#events.warning(set, `Failed${REASONS[verb]}`, message);
  }
}
