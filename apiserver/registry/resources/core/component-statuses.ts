/** ComponentStatuses, which are computed for each request and never stored. */
import { listAt, textAt } from '../../../machinery/fields';
import type { BuiltinKind } from '../builtin-kind';
import { column, nameColumn } from '../printers/columns';

/** Describes ComponentStatuses. */
export const componentStatusKind: BuiltinKind = {
  group: '',
  kind: 'ComponentStatus',
  shortNames: ['cs'],
  deprecation: 'v1 ComponentStatus is deprecated in v1.19+',
  printer: {
    columns: [nameColumn, column('Status'), column('Message'), column('Error')],
    cells: (object) => {
      const healthy = listAt(object, 'conditions').find(
        (each) => textAt(each, 'type') === 'Healthy',
      );
      const isHealthy = textAt(healthy, 'status') === 'True';
      return [
        object.metadata.name ?? '',
        isHealthy ? 'Healthy' : 'Unhealthy',
        textAt(healthy, 'message'),
        textAt(healthy, 'error'),
      ];
    },
  },
};
