/** The Events about an object. */
import { utf8 } from '../../../base/encoding/bytes';
import { textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { parseTime } from '../../machinery/time';
import type { ObjectDetail } from './contract';
import { scan, type ScanContext } from './scan';

const EVENTS_MAX = 20;

/** Leaves out the Events of an earlier object of that name. */
export async function findEvents(
  context: ScanContext,
  kind: string,
  { metadata: { name = '', namespace = '', uid } }: KubernetesObject,
): Promise<Pick<ObjectDetail, 'events' | 'eventCount'>> {
  const resource = context.catalog.ofSegment('events');
  const events: ObjectDetail['events'][number][] = [];
  let eventCount = 0;
  if (resource === undefined) return { events, eventCount };
  const nameBytes = utf8(JSON.stringify(name));
  await scan(context, { resource, namespace }, (candidate) => {
    if (!candidate.includes(nameBytes)) return;
    const event = candidate.object;
    const about = (field: string): string => textAt(event, 'involvedObject', field);
    // A client may leave out the uid, and the kubelet gives its Node's name as the uid.
    const isSame = ['', name].includes(about('uid'))
      ? about('namespace') === namespace
      : about('uid') === uid;
    if (!isSame || about('kind') !== kind || about('name') !== name) return;
    eventCount++;
    events.push({ timeMs: lastSeenMs(event), event });
    events.sort((a, b) => (b.timeMs ?? 0) - (a.timeMs ?? 0) || revisionOf(b) - revisionOf(a));
    events.splice(EVENTS_MAX);
  });
  return { events, eventCount };
}

function lastSeenMs(event: JsonObject): number | undefined {
  const timeMs = parseTime(
    textAt(event, 'series', 'lastObservedTime') ||
      textAt(event, 'lastTimestamp') ||
      textAt(event, 'eventTime') ||
      textAt(event, 'metadata', 'creationTimestamp'),
  );
  // Only some of these fields have fractions, so the revision orders the Events of one second.
  return timeMs && Math.floor(timeMs / 1000) * 1000;
}

function revisionOf({ event }: ObjectDetail['events'][number]): number {
  return Number(textAt(event as JsonObject, 'metadata', 'resourceVersion'));
}
