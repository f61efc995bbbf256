/** The columns of Events. k8s: pkg/printers/internalversion. */
import { numberAt, objectAt, textAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { TableCells, TablePrinter } from '../../../machinery/table';
import { column, countAt, since, wide } from '../printers/columns';
import { eventToCore } from './event-conversion';

/** Prints an Event of either group. */
export const eventPrinter: TablePrinter = {
  columns: [
    column('Last Seen'),
    column('Type'),
    column('Reason'),
    column('Object'),
    wide('Subobject'),
    wide('Source'),
    column('Message'),
    wide('First Seen'),
    wide('Count'),
    column('Name', 'string', { wide: true, format: 'name' }),
  ],
  cells: (object, nowMs) => eventCells(eventToCore(object), nowMs),
};

function eventCells(event: KubernetesObject, nowMs: number): TableCells {
  const first = since(event['firstTimestamp'] ?? event['eventTime'] ?? undefined, nowMs);
  const last = event['lastTimestamp'];
  const series = objectAt(event, 'series');
  const hasSeries = numberAt(series, 'count') !== undefined;
  const lastSeen = hasSeries ? since(series['lastObservedTime'], nowMs) : undefined;
  const about = objectAt(event, 'involvedObject');
  const kind = textAt(about, 'kind').toLowerCase();
  const name = textAt(about, 'name');
  return [
    lastSeen ?? (typeof last === 'string' ? since(last, nowMs) : first),
    textAt(event, 'type'),
    textAt(event, 'reason'),
    name === '' ? kind : `${kind}/${name}`,
    textAt(about, 'fieldPath'),
    eventSource(event),
    textAt(event, 'message').trim(),
    first,
    hasSeries ? countAt(series, 'count') : (numberAt(event, 'count') ?? 1),
    event.metadata.name ?? '',
  ];
}

function eventSource(event: KubernetesObject): string {
  const component = textAt(event, 'source', 'component') || textAt(event, 'reportingComponent');
  const host = textAt(event, 'source', 'host') || textAt(event, 'reportingInstance');
  return host === '' ? component : `${component}, ${host}`;
}
