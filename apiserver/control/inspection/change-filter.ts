/** The filters of the change stream. */
import { labelsSatisfy, parseLabelSelector } from '../../machinery/label-selector';
import type { KubernetesObject } from '../../machinery/object';
import { namespaceOfPath } from '../../storage';
import type { ControlRequest } from '../route';
import type { Catalog } from './catalog';
import { decodeStates, type StoredChange } from './change';

/** Whether a stream reports a change. */
export type ChangeFilter = (change: StoredChange) => boolean;

/** Empty parameters match everything. Only a label selector makes the filter decode objects. */
export async function parseChangeFilter(
  catalog: Catalog,
  { query, signal }: ControlRequest,
): Promise<ChangeFilter> {
  const segments = (parameter: string): Promise<string[]> => {
    const names = query.getAll(parameter).filter((name) => name !== '');
    return Promise.all(names.map(async (name) => (await catalog.named(name, signal)).keySegment));
  };
  const included = await segments('resource');
  const excluded = await segments('exclude');
  const namespace = query.get('namespace') ?? '';
  const requirements = parseLabelSelector(query.get('labelSelector') ?? '');
  const hasLabels = (state: KubernetesObject | undefined): boolean =>
    state !== undefined &&
    requirements.every((each) => labelsSatisfy(state.metadata.labels ?? {}, each));
  return (change) => {
    const { keySegment } = change.resource;
    const isWanted =
      included.length > 0 ? included.includes(keySegment) : !excluded.includes(keySegment);
    if (!isWanted) return false;
    if (namespace !== '' && namespaceOfPath(change.path) !== namespace) return false;
    if (requirements.length === 0) return true;
    const { previous, object } = decodeStates(change.resource, change);
    return hasLabels(object) || hasLabels(previous);
  };
}
