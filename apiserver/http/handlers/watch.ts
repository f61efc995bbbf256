/** WATCH (K6, K10, K33, K34): validates the options, then responds with a stream of frames. */
import { ABORTED, sharedAbortController } from '../../../base/async/shared-abort';
import type { ApiResponse } from '../../machinery/api-handler';
import {
  failOnBadResourceVersion,
  selectWatch,
  type ListOptions,
  type WatchSelection,
} from '../../machinery/list-options';
import { groupResourceName, isEventResource } from '../../machinery/object';
import { notAcceptable } from '../../machinery/status';
import { PROTOBUF_TYPE } from '../../schema';
import { targetLabels } from '../filters/request-labels';
import { ALL_FORMS, checkPartialKind, WITHOUT_TABLE } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import { checkWatchHandshake } from '../server/watch-handshake';
import { readerOf, type HandlerParts, type ServedResource } from '../served-resource';
import { watchFrames, type FrameOptions } from '../encoding/watch-stream';
import { readSelection } from './selection';
import { includeObjectOf } from './show';

/** Starts the watch. Once the stream has begun, failures become ERROR events (K10). */
export async function handleWatch(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  // An Accept header that cannot be served is reported before bad options.
  const preferred = representationFor(context, ALL_FORMS);
  const { options, selection } = readSelection(context, resource, parts);
  const selected = watchSelection(options, resource);
  const hasTable = !selected.initialEventsEnd || parts.types.gates.isEnabled('WatchListAsTable');
  const { mediaType } = preferred;
  const { form } = hasTable ? preferred : representationFor(context, WITHOUT_TABLE);
  const encoding = mediaType === PROTOBUF_TYPE ? protobufEncoding(context) : 'json';
  const includeObject = form.kind === 'table' ? includeObjectOf(context.request.query) : 'Metadata';
  if (mediaType === 'application/yaml') {
    throw notAcceptable(['application/json', PROTOBUF_TYPE].map((type) => `${type};stream=watch`));
  }
  checkPartialKind(form, 'object');
  checkWatchHandshake(context.request);
  const timeoutMs = lifetimeMs(options.timeoutSeconds ?? 0, parts);

  const seat = context.keepSeat?.();
  const end = sharedAbortController();
  const abort = (): void => end.abort(ABORTED);
  const cancelTimeout = parts.clock.after(timeoutMs, abort);
  const forget = parts.watches.add(abort);
  const labels = targetLabels(context, true);
  parts.metrics.longRunning.add(labels, 1);
  context.signal.addEventListener('abort', abort, { once: true });
  const release = (): void => {
    cancelTimeout();
    forget();
    seat?.leave();
    parts.metrics.longRunning.add(labels, -1);
    context.signal.removeEventListener('abort', abort);
  };
  // Every way of ending the watch aborts this signal, so nothing leaks.
  end.signal.addEventListener('abort', release, { once: true });
  if (context.signal.aborted) abort();
  try {
    const source = await readerOf(context.request, resource, parts).watch({
      ...selection,
      ...selected,
      timeoutMs,
      trace: context.record,
      flow: context.flow,
      afterInitialEvents: selected.initialEventsEnd
        ? timedList(labels, parts, seat?.leave)
        : seat?.leave,
      beginConversion: seat && (() => seat.beginCall(groupResourceName(resource.definition))),
      signal: end.signal,
    });
    const events = context.tapWatch?.(source, end) ?? source;
    return {
      status: 200,
      headers: { 'content-type': encoding === 'json' ? mediaType : `${mediaType};stream=watch` },
      body: watchFrames(
        events,
        { resource, form, includeObject, encoding, flow: context.flow },
        parts,
        abort,
      ),
      hasMessages: true,
    };
  } catch (error) {
    abort();
    throw error;
  }
}

function watchSelection(options: ListOptions, { definition }: ServedResource): WatchSelection {
  failOnBadResourceVersion(options.resourceVersion);
  const selected = selectWatch(options);
  // In Kubernetes the watch cache sends timed bookmarks, and Events have no cache (K15).
  return isEventResource(definition) ? { ...selected, bookmarks: false } : selected;
}

function protobufEncoding({ request }: ResourceRequestContext): FrameOptions['encoding'] {
  const isWebSocket = request.headers['upgrade']?.toLowerCase() === 'websocket';
  return isWebSocket ? 'protobufMessages' : 'protobufStream';
}

/** The client's timeout, else a random one so that clients do not all reconnect at once (K34). */
function lifetimeMs(timeoutSeconds: number, parts: HandlerParts): number {
  if (timeoutSeconds > 0) return timeoutSeconds * 1000;
  if (timeoutSeconds < 0) return 0;
  const least = parts.limits.watchTimeoutMsMin;
  return least + parts.random.below(least);
}

/** Returns a function that records the time until the end of a watch's initial events (K15). */
function timedList(
  [, group = '', version = '', resource = '', , scope = '']: readonly string[],
  { clock, metrics }: HandlerParts,
  then: (() => void) | undefined,
): () => void {
  const openedMs = clock.monotonicMs();
  return () => {
    const seconds = (clock.monotonicMs() - openedMs) / 1000;
    metrics.watchLists.observe([group, version, resource, scope], seconds);
    then?.();
  };
}
