/** Calls the inspection routes. */
import type {
  FailureStatus,
  InspectionRoutes,
} from '../../../apiserver/control/inspection/contract';
import { parseJson, RouteError } from '../../model/response';
import { queryString } from '../../model/route';
import { currentToken } from './token';

export type RouteName = keyof InspectionRoutes;

/** A route's parameters. Undefined and empty ones are not sent. */
export type Query<R extends RouteName> = {
  [P in keyof InspectionRoutes[R]['query']]: InspectionRoutes[R]['query'][P] | undefined;
};

export type Result<R extends RouteName> = InspectionRoutes[R]['response'];

/** How long the server may be silent before a call fails: three heartbeats of the change stream. */
const SILENCE_MS_MAX = 15_000;

/** Fetches one JSON response. */
export async function get<R extends RouteName>(
  route: R,
  query: Query<R>,
  signal: AbortSignal,
): Promise<Result<R>> {
  let text = '';
  for await (const chunk of stream(route, query, signal)) text += chunk;
  return parseJson(text) as Result<R>;
}

/** Yields the response's text as it arrives, and fails if the server falls silent. */
export async function* stream<R extends RouteName>(
  route: R,
  query: Query<R>,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const connection = new AbortController();
  const close = (): void => connection.abort();
  const timeOut = (): void =>
    connection.abort(new RouteError(504, 'The server is not responding.'));
  // A scan of the store is silent until it ends, and `keelson ui` times each of its steps.
  let watchdog = route.startsWith('store/') ? undefined : setTimeout(timeOut, SILENCE_MS_MAX);
  signal.addEventListener('abort', close);
  try {
    const response = await fetch(`/keelson/v1/${route}${queryString(query)}`, {
      headers: { authorization: `Bearer ${currentToken()}` },
      cache: 'no-store',
      signal: connection.signal,
    });
    if (!response.ok || response.body === null) throw await failureOf(response);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(watchdog);
      watchdog = setTimeout(timeOut, SILENCE_MS_MAX);
      yield chunk.value;
    }
  } finally {
    clearTimeout(watchdog);
    signal.removeEventListener('abort', close);
    close();
  }
}

async function failureOf(response: Response): Promise<RouteError> {
  const status = (await response.json().catch(() => ({}))) as Partial<FailureStatus>;
  return new RouteError(response.status, status.message ?? `HTTP ${response.status}`);
}
