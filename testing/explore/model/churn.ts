/** Explains why a cluster does not come to rest. */
import { editedFields, formatPath } from './fields';
import { objectOf, type ObjectChange } from './recording';

/** Fewer changes to one kind are ordinary work. */
const CHANGES_MIN = 10;

/** Names the kind that changed most often and its last change; undefined if none stands out. */
export function describeChurn(changes: readonly ObjectChange[]): string | undefined {
  const counts = new Map<string, number>();
  for (const { resource } of changes) counts.set(resource, (counts.get(resource) ?? 0) + 1);
  const count = Math.max(...counts.values());
  const last = changes.findLast(({ resource }) => counts.get(resource) === count);
  if (last === undefined || count < CHANGES_MIN) return undefined;
  const { kind = '', metadata } = objectOf(last);
  const summary = `${last.resource} were written ${count} times, last ${kind} ${metadata.name ?? ''}`;
  const { previous, current } = last;
  const fields = previous && current ? editedFields(previous, current, {}).map(formatPath) : [];
  return fields.length === 0 ? summary : `${summary} (${fields.slice(0, 3).join(', ')})`;
}
