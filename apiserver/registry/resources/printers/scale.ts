/** The columns of `kubectl get --subresource=scale`. */
import type { TablePrinter } from '../../../machinery/table';
import type { ResourceDefinition } from '../../resource';
import { ageColumn, ageOf, column, countAt, nameColumn } from './columns';

const counts = [column('Desired', 'integer'), column('Available', 'integer')];

export function scalePrinter({ custom }: ResourceDefinition): TablePrinter {
  return {
    columns:
      custom === undefined
        ? [column('Name'), ...counts, ageColumn]
        : [nameColumn, ...counts, column('Age', 'date')],
    cells: (scale, nowMs) => [
      scale.metadata.name ?? '',
      countAt(scale, 'spec', 'replicas'),
      countAt(scale, 'status', 'replicas'),
      ageOf(scale, nowMs),
    ],
  };
}
