/** Applies a namespace's LimitRanges: defaults for new pods, bounds for pods and claims (K74). */
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import { claimFaults, podFaults, withDefaults } from '../limits';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { findAll } from './lookup';
import { isNewPod } from './pods';
import { reasonsAsOne, refusal } from './refusal';

export class LimitRanger implements AdmissionPlugin {
  readonly name = 'LimitRanger';
  readonly resources = ['pods', 'persistentvolumeclaims'];
  readonly #ranges: Pick<Storage, 'list'>;
  readonly #sparesUnchanged: boolean;

  /** With `sparesUnchanged`, an update may keep an amount that is out of bounds. */
  constructor(limitRanges: Pick<Storage, 'list'>, { sparesUnchanged = false } = {}) {
    this.#sparesUnchanged = sparesUnchanged;
    this.#ranges = limitRanges;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object: pod, namespace } = attributes;
    if (pod === undefined || !isNewPod(attributes)) return pod;
    return withDefaults(pod, await findAll(this.#ranges, namespace));
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object, oldObject, namespace, resource, subresource } = attributes;
    const name = groupResourceName(resource);
    const isClaim = name === 'persistentvolumeclaims' && subresource === '';
    const isPod = isNewPod(attributes) || (name === 'pods' && subresource === 'resize');
    if (object === undefined || !(isClaim || isPod)) return;
    const ranges = await findAll(this.#ranges, namespace);
    // Kubernetes lets everything pass once the object is being deleted.
    if (oldObject?.metadata.deletionTimestamp !== undefined) return;
    const spared = this.#sparesUnchanged ? oldObject : undefined;
    const faults = (isClaim ? claimFaults : podFaults)(object, ranges, spared);
    if (faults.length > 0) throw refusal(attributes, reasonsAsOne(faults));
  }
}
