/** Watches in a served version. Events and bookmarks keep their order. */
import { AT_ONCE } from '../../base/async/scheduler';
import { andThen, type Eventual } from '../../base/async/eventual';
import { assert } from '../../base/assert';
import { expired } from '../machinery/status';
import {
  changeKind,
  endedWatch,
  everything,
  objectAtRevision,
  revisionOf,
  type SelectionPredicate,
  type Storage,
  type StorageWatchEvent,
  type StoredObject,
  type WatchRequest,
} from '../storage';
import { selectsAfterConversion } from './converted-list';
import { ReadAhead } from './read-ahead';
import { sourceOf, type SourceState, type VersionReader } from './version-reader';

type Events = AsyncIterable<StorageWatchEvent>;
type NextEvent = IteratorResult<StorageWatchEvent>;
type ObjectEvent = Exclude<StorageWatchEvent, { kind: 'bookmark' }>;

/** A watch whose reader is replaced when the schema changes. */
export interface ConvertedWatch {
  readonly request: WatchRequest;
  readonly reader: () => VersionReader;
  /** Aborts the request's signal. */
  readonly end: () => void;
}

/** Watches, converts and selects. A failed conversion ends the watch with that error. */
export async function convertedWatch(storage: Storage, watch: ConvertedWatch): Promise<Events> {
  const { request, reader } = watch;
  const failure = outdatedSelection(request, reader().conversion.defaultsSince);
  if (failure !== undefined) return endedWatch(failure);
  if (reader().conversion.webhook === undefined) {
    return convertedLocally(await storage.watch(request), reader);
  }
  const [before, after] = selectsAfterConversion(reader(), request.predicate)
    ? [everything, request.predicate]
    : [request.predicate, everything];
  const afterInitialEvents = (): void => ahead.mark(() => request.afterInitialEvents?.());
  const events = await storage.watch({ ...request, predicate: before, afterInitialEvents });
  const source = events[Symbol.asyncIterator]();
  const ahead = new ReadAhead(source);
  return convertedInBatches(source, ahead, watch, after);
}

/** A new default changes what a field selects without any event, so the client must relist. */
function outdatedSelection({ start, predicate }: WatchRequest, since = '0'): Error | undefined {
  if (start.kind !== 'from' || predicate.fields.every(({ field }) => field.startsWith('metadata.')))
    return undefined;
  if (revisionOf(start.resourceVersion) >= revisionOf(since)) return undefined;
  return expired(`too old resource version: ${start.resourceVersion} (${since})`);
}

/** Converts a watch's events. A generator would cost each event of each watcher more turns. */
function convertedLocally(events: Events, reader: () => VersionReader): Events {
  const convert = (result: NextEvent): Eventual<NextEvent> => {
    if (result.done === true || result.value.kind === 'bookmark') return result;
    const event = result.value;
    const read = reader().read(event.object, stateOf(event));
    if (read === event.object) return result;
    return andThen(read, (object) => ({ value: sharedEvent(event.kind, object) }));
  };
  return {
    [Symbol.asyncIterator]: () => {
      const iterator = events[Symbol.asyncIterator]();
      return {
        next: () => iterator.next().then(convert),
        return: async () => {
          await iterator.return?.();
          return { value: undefined, done: true };
        },
      };
    },
  };
}

async function* convertedInBatches(
  source: AsyncIterator<StorageWatchEvent>,
  ahead: ReadAhead,
  { request, reader, end }: ConvertedWatch,
  predicate: SelectionPredicate,
): Events {
  try {
    for (let batch = await ahead.take(); batch.length > 0; batch = await ahead.take()) {
      yield* await convertBatch(batch, reader(), predicate, request);
    }
  } catch (error) {
    if (!request.signal.aborted) throw error;
  } finally {
    // The source cannot return while a read is pending.
    end();
    await source.return?.();
  }
}

async function convertBatch(
  events: readonly StorageWatchEvent[],
  reader: VersionReader,
  predicate: SelectionPredicate,
  { signal, flow = AT_ONCE, beginConversion }: WatchRequest,
): Promise<readonly StorageWatchEvent[]> {
  const sources = events.flatMap((event) => {
    if (event.kind === 'bookmark') return [];
    const source = sourceOf(event.object, stateOf(event));
    if (predicate.isEverything || event.previous === undefined) return [source];
    return [source, sourceOf(event.previous)];
  });
  const endConversion = beginConversion?.();
  const objects = await reader.readShared(sources, signal, flow).finally(endConversion);
  const converted = new Map(sources.map(({ stored }, index) => [stored, objects[index]]));
  const convert = (event: StorageWatchEvent): StorageWatchEvent | undefined => {
    if (event.kind === 'bookmark') return event;
    const object = converted.get(event.object);
    assert(object !== undefined, 'each event was converted', { path: event.object.path });
    if (predicate.isEverything) return withObject(event, object);
    const doesMatch = reader.matches(object, predicate);
    const previous = event.previous && converted.get(event.previous);
    if (previous === undefined) return doesMatch ? withObject(event, object) : undefined;
    const kind = changeKind(reader.matches(previous, predicate), doesMatch);
    if (kind === undefined) return undefined;
    if (kind !== 'deleted') return sharedEvent(kind, object);
    return { kind, object: objectAtRevision(previous.object, object, reader.conversion.format) };
  };
  const seen: (StorageWatchEvent | undefined)[] = [];
  await flow.each(events, (event) => seen.push(convert(event)), signal);
  return seen.filter((event) => event !== undefined);
}

function stateOf({ kind }: ObjectEvent): SourceState {
  return kind === 'deleted' ? 'deleted' : 'current';
}

function withObject(event: ObjectEvent, object: StoredObject): ObjectEvent {
  return object === event.object ? event : sharedEvent(event.kind, object);
}

const lastEvents = new WeakMap<StoredObject, ObjectEvent>();

/** Watchers that get the same event value share its encoded frame (K20). */
function sharedEvent(kind: ObjectEvent['kind'], object: StoredObject): ObjectEvent {
  const known = lastEvents.get(object);
  if (known?.kind === kind) return known;
  const event = { kind, object };
  lastEvents.set(object, event);
  return event;
}
