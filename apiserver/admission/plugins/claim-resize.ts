/** A claim can be expanded only if its StorageClass allows volume expansion (K74). */
import { amountsAt } from '../../machinery/amounts';
import { isTrueAt, textAt } from '../../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { refusal } from './refusal';

const OLD_CLASS = 'volume.beta.kubernetes.io/storage-class';

/** The PersistentVolumeClaimResize plugin. */
export class ClaimResize implements AdmissionPlugin {
  readonly name = 'PersistentVolumeClaimResize';
  readonly resources = ['persistentvolumeclaims'];
  readonly #classes: Pick<Storage, 'get'>;

  constructor(storageClasses: Pick<Storage, 'get'>) {
    this.#classes = storageClasses;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object, oldObject, resource, subresource } = attributes;
    if (groupResourceName(resource) !== 'persistentvolumeclaims' || subresource !== '') return;
    if (object === undefined || oldObject === undefined) return;
    if (sizeOf(object) <= sizeOf(oldObject)) return;
    const name = classOf(object);
    const found =
      name === '' || name !== classOf(oldObject) ? undefined : await find(this.#classes, name);
    if (isTrueAt(found, 'allowVolumeExpansion')) return;
    const why =
      'only dynamically provisioned pvc can be resized and ' +
      'the storageclass that provisions the pvc must support resize';
    throw refusal(attributes, why);
  }
}

function sizeOf(claim: KubernetesObject): bigint {
  return amountsAt(claim, 'spec', 'resources', 'requests').get('storage')?.nanos ?? 0n;
}

function classOf(claim: KubernetesObject): string {
  return claim.metadata.annotations?.[OLD_CLASS] ?? textAt(claim, 'spec', 'storageClassName');
}
