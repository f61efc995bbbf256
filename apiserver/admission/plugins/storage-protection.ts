/** Adds the finalizers that `controllers/storage-protection` removes once an object is unused. */
import { groupResourceName } from '../../machinery/object';
import type { AdmissionPlugin } from '../plugin';

/** The protection finalizer of each resource that has one. */
export const PROTECTION_FINALIZERS: ReadonlyMap<string, string> = new Map([
  ['persistentvolumeclaims', 'kubernetes.io/pvc-protection'],
  ['persistentvolumes', 'kubernetes.io/pv-protection'],
  ['volumeattributesclasses.storage.k8s.io', 'kubernetes.io/vac-protection'],
]);

export const storageObjectInUseProtection: AdmissionPlugin = {
  name: 'StorageObjectInUseProtection',
  resources: [...PROTECTION_FINALIZERS.keys()],
  mutate({ object, operation, resource, subresource }) {
    const finalizer = PROTECTION_FINALIZERS.get(groupResourceName(resource));
    const isNew = object !== undefined && operation === 'create' && subresource === '';
    if (!isNew || finalizer === undefined) return Promise.resolve(object);
    const finalizers = object.metadata.finalizers ?? [];
    if (finalizers.includes(finalizer)) return Promise.resolve(object);
    const metadata = { ...object.metadata, finalizers: [...finalizers, finalizer] };
    return Promise.resolve({ ...object, metadata });
  },
};
