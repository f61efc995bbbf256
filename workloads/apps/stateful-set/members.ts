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
import { identityLabels, newPod, ordinalsOf, podName } from './identity';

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

  /** Returns the writes that restore a Pod's labels, claims and their owners; usually none. */
  repairs(set: StatefulSet, ordinal: number, pod: Pod): (() => Promise<unknown>)[] {
    const { name } = pod.metadata;
    const { start, end } = ordinalsOf(set);
    const isSurplus = ordinal < start || ordinal >= end;
    const find = this.#finder(set);
    const writes: (() => Promise<unknown>)[] = claimsOf(set, name, find)
      .flatMap((claim) => withRetention(claim, { set, pod, isSurplus }) ?? [])
      .map((claim) => () => this.#client.update(PERSISTENT_VOLUME_CLAIMS, claim));
    if (isSurplus) return writes;
    const labels = identityLabels(set, ordinal);
    if (Object.entries(labels).some(([key, value]) => pod.metadata.labels?.[key] !== value)) {
      const metadata = { labels, uid: pod.metadata.uid };
      writes.push(() => this.#client.patch(PODS, pod, { metadata }));
    }
    const update = (): Promise<void> =>
      this.#write(set, 'update', name, async () => {
        for (const write of writes) await write();
      });
    const lacksClaims = pod.status.phase === 'Pending' && missingClaims(set, name, find).length > 0;
    return [
      ...(lacksClaims ? [() => this.#createClaims(set, name)] : []),
      ...(writes.length > 0 ? [update] : []),
    ];
  }

  /** Deletes a Pod. Its claims stay, unless it owns them. */
  async delete(set: StatefulSet, pod: Pod): Promise<void> {
    await this.#write(set, 'delete', pod.metadata.name, () => this.#client.delete(PODS, pod));
  }

  #finder({ metadata }: StatefulSet): FindClaim {
    return (name) => this.#claims.get(keyIn(metadata.namespace, name));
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
