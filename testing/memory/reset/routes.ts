/** The reset and snapshot routes under `/keelson/v1/`. Only an in-memory server has them. */
import type { ControlRoute } from '../../../apiserver/control';
import { ConfigField } from '../../../apiserver/machinery/config-field';
import type { Snapshots } from './snapshots';

/** The routes over one server's snapshots. */
export function resetRoutes(snapshots: Snapshots): readonly ControlRoute[] {
  return [
    {
      method: 'POST',
      path: 'reset',
      handle: ({ body }) => {
        const { snapshot } = new ConfigField('', body).fields('snapshot');
        return snapshots.reset(snapshot.value === undefined ? undefined : snapshot.text());
      },
    },
    {
      method: 'POST',
      path: 'snapshots',
      status: 201,
      handle: ({ body }) => {
        new ConfigField('', body).fields();
        return snapshots.take();
      },
    },
    { method: 'GET', path: 'snapshots', handle: () => ({ items: snapshots.list() }) },
    {
      method: 'DELETE',
      path: 'snapshots/:id',
      handle: ({ params: { id = '' } }) => {
        snapshots.delete(id);
        return { id };
      },
    },
  ];
}
