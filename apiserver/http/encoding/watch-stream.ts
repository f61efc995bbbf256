/**
 * Encodes watch events as frames (K33): one JSON object per line, in the negotiated form. The
 * stream pulls from storage only when the socket can accept more, which gives backpressure (K20).
 * It always ends on a line boundary.
 *
 *   {"type":"ADDED","object":{…}}\n
 *
 * For a client that accepts only protobuf, each line is transcoded.
 */
import type { Flow } from '../../../base/async/scheduler';
import { type Eventual } from '../../../base/async/eventual';
import { encodeJson, parseTrustedJson, stringifyJson } from '../../machinery/json';
import { apiVersionOf, type JsonObject } from '../../machinery/object';
import { internalError, isApiError } from '../../machinery/status';
import { partialObjectMetadata, tableOf, type TableObjectPolicy } from '../../machinery/table';
import type { ResourceDefinition } from '../../registry';
import { encodeProtobuf, protobufWatchEvent, withLengthPrefix } from '../../schema';
import type { StorageWatchEvent, StoredObject } from '../../storage';
import type { Form } from './negotiate';
import type { HandlerParts, ServedResource } from '../served-resource';

/** The form and encoding of one watch's frames. */
export interface FrameOptions {
  readonly resource: ServedResource;
  readonly form: Form;
  readonly includeObject: TableObjectPolicy;
  /** A WebSocket delimits messages itself, so there protobuf events have no length prefix. */
  readonly encoding: 'json' | 'protobufStream' | 'protobufMessages';
  readonly flow: Flow;
}

const encoder = new TextEncoder();

const TYPES = { added: 'ADDED', modified: 'MODIFIED', deleted: 'DELETED' } as const;

/**
 * Caches the newest frames of one form. Storage delivers the same event to all watchers, usually at
 * the same time, so it is encoded only once (K20). The cache is small because the history keeps
 * events for a long time, and keeping their frames too would store each object twice.
 */
class RecentFrames {
  readonly #frames = new Map<StorageWatchEvent, Uint8Array>();
  #bytes = 0;

  get(event: StorageWatchEvent): Uint8Array | undefined {
    return this.#frames.get(event);
  }

  add(event: StorageWatchEvent, frame: Uint8Array): void {
    this.#frames.set(event, frame);
    this.#bytes += frame.length;
    for (const [oldest, { length }] of this.#frames) {
      if (this.#bytes <= SHARED_BYTES_MAX || this.#frames.size === 1) return;
      this.#frames.delete(oldest);
      this.#bytes -= length;
    }
  }
}

const SHARED_BYTES_MAX = 1024 * 1024;

/** Keyed by resource, then by encoding and form. */
const sharedFrames = new WeakMap<ResourceDefinition, Map<string, RecentFrames>>();

/** The frame cache shared by all watches with these options. */
function framesOf({ resource, form, includeObject, encoding }: FrameOptions): RecentFrames {
  const ofResource = sharedFrames.getOrInsertComputed(resource.definition, () => new Map());
  const shape = form.kind === 'object' ? [] : [form.kind, form.version, includeObject];
  const look = [encoding, ...shape].join();
  return ofResource.getOrInsertComputed(look, () => new RecentFrames());
}

/**
 * The frames of a watch. A failure becomes one ERROR event and a clean end (K10). `onEnd` is called
 * when the stream ends or the consumer stops, even before the first frame. This is not a generator
 * because, with a thousand watchers, per-event overhead dominates the cost of a write.
 */
export function watchFrames(
  events: AsyncIterable<StorageWatchEvent>,
  options: FrameOptions,
  parts: HandlerParts,
  onEnd: () => void,
): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]: () => {
      const source = events[Symbol.asyncIterator]();
      const frameOfNext = framer(options, parts);
      let isOver = false;
      const end = (): IteratorReturnResult<undefined> => {
        isOver = true;
        onEnd();
        return { value: undefined, done: true };
      };
      const onResult = (
        result: IteratorResult<StorageWatchEvent, unknown>,
      ): Eventual<IteratorResult<Uint8Array, undefined>> => {
        try {
          return result.done === true ? end() : { value: frameOfNext(result.value), done: false };
        } catch (error) {
          return onFailure(error);
        }
      };
      // One write may wake thousands of watchers, and one watcher may have thousands of events.
      const inTurn = (
        result: IteratorResult<StorageWatchEvent, unknown>,
      ): ReturnType<typeof onResult> =>
        options.flow.shortTurn()?.then(() => onResult(result)) ?? onResult(result);
      const onFailure = async (error: unknown): Promise<IteratorResult<Uint8Array, undefined>> => {
        isOver = true;
        await source.return?.();
        return { value: failureFrame(error, options, parts), done: false };
      };
      return {
        next: () => {
          if (isOver) return Promise.resolve(end());
          return source.next().then(inTurn, onFailure);
        },
        return: async () => {
          // Abort the signal first: `return` blocks while a generator is waiting for an event.
          const result = end();
          await source.return?.();
          return result;
        },
      };
    },
  };
}

/** Returns a function that encodes the events of one watch, in order. */
function framer(
  options: FrameOptions,
  parts: HandlerParts,
): (event: StorageWatchEvent) => Uint8Array {
  const { group, version, resource } = options.resource.definition;
  const labels = [group, version, resource];
  const counts = parts.metrics.watchEvents.series(labels);
  const sizes = parts.metrics.watchEventSizes.series(labels);
  const shared = framesOf(options);
  let isFirst = true;
  return (event) => {
    // In Table form, only the first event of each watch has the column definitions (K36).
    const isShared = !isFirst || options.form.kind !== 'table';
    const known = isShared ? shared.get(event) : undefined;
    const frame =
      known ??
      transcode(frameOf(event, options, { isFirst, nowMs: parts.clock.wallMs() }), options, parts);
    if (isShared && known === undefined) shared.add(event, frame);
    counts.increment();
    sizes.observe(frame.length);
    isFirst = false;
    return frame;
  };
}

function failureFrame(error: unknown, options: FrameOptions, parts: HandlerParts): Uint8Array {
  const failure = isApiError(error) ? error : internalError('the watch failed', error);
  if (failure !== error) {
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const { resource } = options.resource.definition;
    parts.logger.error('a watch failed', { resource, cause });
  }
  return transcode(line({ type: 'ERROR', object: failure.status }), options, parts);
}

function transcode(
  json: Uint8Array,
  { encoding }: FrameOptions,
  { types }: HandlerParts,
): Uint8Array {
  if (encoding === 'json') return json;
  const { type, object } = parseTrustedJson(json) as { type: string; object: JsonObject };
  const event = protobufWatchEvent(type, encodeProtobuf(types, object));
  return encoding === 'protobufStream' ? withLengthPrefix(event) : event;
}

function frameOf(
  event: StorageWatchEvent,
  options: FrameOptions,
  table: { readonly isFirst: boolean; readonly nowMs: number },
): Uint8Array {
  if (event.kind === 'bookmark') return bookmarkFrame(event, options, table);
  return objectFrame(TYPES[event.kind], event.object, options, table);
}

function objectFrame(
  type: string,
  stored: Omit<StoredObject, 'path'>,
  options: FrameOptions,
  table: { readonly isFirst: boolean; readonly nowMs: number },
): Uint8Array {
  const { printer } = options.resource;
  const { form } = options;
  switch (form.kind) {
    case 'object':
      return rawFrame(type, stored.json);
    case 'partial':
      return line({ type, object: partialObjectMetadata(stored.object, form.version) });
    case 'table': {
      const object = tableOf({
        printer,
        objects: [stored],
        metadata: { resourceVersion: stored.resourceVersion },
        includeObject: options.includeObject,
        version: form.version,
        includeColumns: table.isFirst,
        nowMs: table.nowMs,
      });
      return line({ type, object });
    }
  }
}

/** A bookmark is an empty object with a resourceVersion, which a Table prints as a row (K15). */
function bookmarkFrame(
  event: StorageWatchEvent & { readonly kind: 'bookmark' },
  options: FrameOptions,
  table: { readonly isFirst: boolean; readonly nowMs: number },
): Uint8Array {
  const { definition } = options.resource;
  const { resourceVersion } = event;
  const metadata = {
    resourceVersion,
    ...(event.initialEventsEnd ? { annotations: { 'k8s.io/initial-events-end': 'true' } } : {}),
  };
  const empty = { kind: definition.kind, apiVersion: apiVersionOf(definition), metadata };
  const object = definition.builtin?.served.persist(empty) ?? empty;
  // Without the annotation, a client would wait for ever for the end of the initial events.
  const needsMetadata = event.initialEventsEnd && options.includeObject === 'None';
  const shown: FrameOptions = needsMetadata ? { ...options, includeObject: 'Metadata' } : options;
  return objectFrame(
    'BOOKMARK',
    { object, json: encodeJson(object), resourceVersion },
    shown,
    table,
  );
}

function rawFrame(type: string, json: Uint8Array): Uint8Array {
  const head = `{"type":"${type}","object":`;
  const frame = new Uint8Array(head.length + json.length + 2);
  encoder.encodeInto(head, frame);
  frame.set(json, head.length);
  frame[head.length + json.length] = 0x7d;
  frame[head.length + json.length + 1] = 0x0a;
  return frame;
}

/** Always one line, `pretty` or not: readers split a watch at line ends. */
function line(event: JsonObject): Uint8Array {
  return encoder.encode(`${stringifyJson(event)}\n`);
}
