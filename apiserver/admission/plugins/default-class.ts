/**
 * Objects that name no class get the cluster's default one, if there is one (K74). k8s:
 * DefaultStorageClass, DefaultIngressClass.
 */
import { objectAt, valueAt } from '../../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { findClasses } from './lookup';

/** Describes a kind of class, and the resource that refers to it. */
export interface ClassUse {
  readonly name: string;
  readonly resource: string;
  /** The field of the object's spec. */
  readonly field: string;
  /** The annotation that the field replaced. */
  readonly oldAnnotation: string;
  /** Any of these annotations marks the default class. */
  readonly defaultMarks: readonly string[];
}

/** The default StorageClass, for PersistentVolumeClaims. */
export const DEFAULT_STORAGE_CLASS: ClassUse = {
  name: 'DefaultStorageClass',
  resource: 'persistentvolumeclaims',
  field: 'storageClassName',
  oldAnnotation: 'volume.beta.kubernetes.io/storage-class',
  defaultMarks: [
    'storageclass.kubernetes.io/is-default-class',
    'storageclass.beta.kubernetes.io/is-default-class',
  ],
};

/** The default IngressClass, for Ingresses. */
export const DEFAULT_INGRESS_CLASS: ClassUse = {
  name: 'DefaultIngressClass',
  resource: 'ingresses.networking.k8s.io',
  field: 'ingressClassName',
  oldAnnotation: 'kubernetes.io/ingress.class',
  defaultMarks: ['ingressclass.kubernetes.io/is-default-class'],
};

/** The plugin of one kind of class. */
export class DefaultClass implements AdmissionPlugin {
  readonly name: string;
  readonly resources: readonly string[];
  readonly #use: ClassUse;
  readonly #classes: Pick<Storage, 'list'>;

  constructor(use: ClassUse, classes: Pick<Storage, 'list'>) {
    this.name = use.name;
    this.resources = [use.resource];
    this.#use = use;
    this.#classes = classes;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object, resource, subresource, operation } = attributes;
    const { field, oldAnnotation } = this.#use;
    const isNew =
      groupResourceName(resource) === this.#use.resource &&
      subresource === '' &&
      operation === 'create';
    if (object === undefined || !isNew) return object;
    // An empty name explicitly requests no class.
    const isNamed =
      valueAt(object, 'spec', field) !== undefined ||
      object.metadata.annotations?.[oldAnnotation] !== undefined;
    const name = isNamed ? undefined : await this.#default();
    if (name === undefined) return object;
    return { ...object, spec: { ...objectAt(object, 'spec'), [field]: name } };
  }

  /** If several are marked as default, the newest wins, then the first by name. */
  async #default(): Promise<string | undefined> {
    const classes = await findClasses(this.#classes);
    const defaults = classes
      .map(({ metadata }) => metadata)
      .filter(({ annotations }) =>
        this.#use.defaultMarks.some((mark) => annotations?.[mark] === 'true'),
      );
    const newest = defaults.reduce(
      (latest, { creationTimestamp }) =>
        (creationTimestamp ?? '') > latest ? (creationTimestamp ?? '') : latest,
      '',
    );
    return defaults.find(({ creationTimestamp }) => (creationTimestamp ?? '') === newest)?.name;
  }
}
