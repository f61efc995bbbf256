/** The columns that kinds with a pod template share. */
import { valueAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { TableCells } from '../../../machinery/table';
import { containerCells, countAt, selectorText, wide } from './columns';

/** The wide columns of `containerCells`. */
export const imageColumns = [wide('Containers'), wide('Images')];

/** The wide columns of `templateCells`. */
export const templateColumns = [...imageColumns, wide('Selector')];

/** The containers, images and selector of `spec`. */
export function templateCells(object: KubernetesObject): TableCells {
  const selector = selectorText(valueAt(object, 'spec', 'selector'));
  return [...containerCells(object, 'spec', 'template', 'spec'), selector];
}

/** Ready and desired replicas: `1/3`. */
export function readyText(object: KubernetesObject): string {
  const desired = countAt(object, 'spec', 'replicas');
  return `${String(countAt(object, 'status', 'readyReplicas'))}/${String(desired)}`;
}
