/** The default StorageClass. */
import { DEFAULT_STORAGE_CLASS } from '../../apiserver/workbench-surface';
import {
  STORAGE_CLASSES,
  type Controller,
  type PersistentVolume,
  type StorageClass,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { annotation, PROVISIONED_BY } from '../volume-annotations';

/** The provisioner whose volumes are simulated. Users may name it in classes of their own. */
export const PROVISIONER = 'volumes.keelson.dev';

const NAME = 'standard';

/** Whether a volume belongs to {@link PROVISIONER}. */
export function isOurs(volume: PersistentVolume): boolean {
  return (annotation(volume, PROVISIONED_BY) ?? volume.spec.csi?.driver) === PROVISIONER;
}

/** If several classes are marked as the default, the newest wins, then the first by name. */
export function defaultClassOf(classes: readonly StorageClass[]): StorageClass | undefined {
  return classes
    .filter(({ metadata }) =>
      DEFAULT_STORAGE_CLASS.defaultMarks.some((mark) => metadata.annotations?.[mark] === 'true'),
    )
    .sort(
      ({ metadata: a }, { metadata: b }) =>
        b.creationTimestamp.localeCompare(a.creationTimestamp) || (a.name < b.name ? -1 : 1),
    )[0];
}

/** The `storage-class` controller. It acts only when it starts, so a user can replace the class. */
export function storageClassController(context: SimulationContext): Controller {
  const classes = context.lister(STORAGE_CLASSES);
  context.queue.add(NAME);
  return {
    async reconcile() {
      if ((classes.get(NAME) ?? defaultClassOf(classes.all())) !== undefined) return undefined;
      const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
      await context.client.create(STORAGE_CLASSES, {
        metadata: { name: NAME, annotations },
        provisioner: PROVISIONER,
        parameters: { access: 'single-writer' },
        allowVolumeExpansion: true,
      });
      return undefined;
    },
  };
}
