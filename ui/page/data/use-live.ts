/** Keeps data current: polls, reconnects, and stops while the tab is hidden. */
import { useEffect, useState } from 'preact/hooks';
import { backoff } from '../../../base/backoff';
import { RouteError } from '../../model/response';
import { get, type Query, type Result, type RouteName } from './api';
import { useKept } from './use-kept';

/** Polled data. Both fields are absent while loading; after a failure, `value` is the last one. */
export interface Live<T> {
  readonly value?: T | undefined;
  readonly error?: RouteError | undefined;
}

/** One poll or one connection. */
export type Source<T> = (previous: Live<T>, signal: AbortSignal) => AsyncIterable<T>;

interface LiveOptions {
  /** Continues in a hidden tab. */
  readonly runsHidden?: boolean;
  /** The pause after an error that is not temporary. */
  readonly retryMs?: number;
  /** Under this name, Back returns to the value, and the source goes on from it. */
  readonly keptAs?: string;
}

const RETRY_MS = 1000;
/** A scan that keeps failing late would otherwise load the store all the time. */
const RETRY_MS_MAX = 30_000;

/** Reruns `source` after `intervalMs`, which may be infinite. A new `key` starts from nothing. */
export function useLive<T>(
  key: string,
  intervalMs: number,
  source: Source<T>,
  { runsHidden = false, retryMs = RETRY_MS, keptAs }: LiveOptions = {},
): Live<T> {
  const [state, setState] = useKept<{ key: string; live: Live<T> }>(keptAs, { key, live: {} });
  const current = state.key === key ? state.live : {};
  const isActive = useIsVisible() || runsHidden;

  useEffect(() => {
    // A browser has six connections per host, which the streams of hidden tabs would use up.
    if (!isActive) return undefined;
    const stop = new AbortController();
    let timer: number | undefined;
    let live = current;
    let failures = 0;
    const retries = { first: RETRY_MS, max: Math.min(retryMs, RETRY_MS_MAX) };
    const publish = (next: Live<T>): void => {
      live = next;
      if (!stop.signal.aborted) setState({ key, live });
    };
    const run = async (): Promise<void> => {
      try {
        for await (const value of source(live, stop.signal)) publish({ value });
      } catch (cause) {
        const error = cause instanceof RouteError ? cause : new RouteError(0, String(cause));
        publish({ value: live.value, error });
      }
      const failedMs = live.error?.isTemporary === true ? backoff(retries, failures) : retryMs;
      failures = live.error === undefined ? 0 : failures + 1;
      const delayMs = live.error === undefined ? intervalMs : failedMs;
      if (!stop.signal.aborted && delayMs < Infinity) timer = setTimeout(() => void run(), delayMs);
    };
    void run();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [key, intervalMs, isActive]);

  return current;
}

/** The latest response of a route. */
export function usePoll<R extends RouteName>(
  route: R,
  query: Query<R>,
  intervalMs: number,
  options?: LiveOptions,
): Live<Result<R>> {
  const source: Source<Result<R>> = async function* (_previous, signal) {
    yield await get(route, query, signal);
  };
  return useLive(JSON.stringify([route, query]), intervalMs, source, options);
}

/** Calls a route for each query and `run`, until it succeeds or is rejected. No query, no call. */
export function useRequest<R extends RouteName>(
  route: R,
  query?: Query<R>,
  run = 0,
  cache?: Map<string, Result<R>>,
): Live<Result<R>> {
  const source: Source<Result<R>> = async function* (_previous, signal) {
    if (query === undefined) return;
    const key = JSON.stringify(query);
    const result = cache?.get(key) ?? (await get(route, query, signal));
    cache?.set(key, result);
    yield result;
  };
  const options = { runsHidden: true, retryMs: Infinity };
  return useLive(JSON.stringify([query, run]), Infinity, source, options);
}

function useIsVisible(): boolean {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const update = (): void => setVisible(!document.hidden);
    update();
    document.addEventListener('visibilitychange', update);
    return () => document.removeEventListener('visibilitychange', update);
  }, []);
  return isVisible;
}
