/**
 * The query parameters of GET, LIST and WATCH: parsing (K3), the checks that come before any read
 * (K4) and what they ask of storage (K5, K6) as values. Pure; `registry/` turns the results into
 * `ListRequest` and `WatchRequest` of `storage/storage.ts`.
 */
import { goQuote } from './go-quote';
import { ApiError, badRequest, invalid, type StatusCause } from './status';

/** How fresh a response must be (K5). */
export type Freshness =
  /** `resourceVersion` empty: linearizable. */
  | { readonly kind: 'consistent' }
  /** `"0"`: anything the cache has. */
  | { readonly kind: 'any' }
  /** N: at least as new; waits up to 3 s, then fails as `ResourceVersionTooLarge` (K8). */
  | { readonly kind: 'notOlderThan'; readonly resourceVersion: string }
  /** Exactly N; lists only. */
  | { readonly kind: 'exact'; readonly resourceVersion: string };

/** Where a watch begins; `from` N delivers what follows N. */
export type WatchStart =
  | { readonly kind: 'initialState'; readonly freshness: Freshness }
  | { readonly kind: 'from'; readonly resourceVersion: string }
  /** What follows the present, without initial state. */
  | { readonly kind: 'now'; readonly freshness: Freshness };

/** The parameters as sent; absent text is empty. */
export interface ListOptions {
  readonly labelSelector: string;
  readonly fieldSelector: string;
  readonly isWatch: boolean;
  readonly allowWatchBookmarks: boolean;
  readonly resourceVersion: string;
  readonly resourceVersionMatch: string;
  readonly timeoutSeconds: number | undefined;
  readonly limit: number;
  readonly continueToken: string;
  readonly sendInitialEvents: boolean | undefined;
}

/** What a valid list asks for. */
export interface ListSelection {
  readonly freshness: Freshness;
  /** 0 means no limit. The cache ignores it for freshness `any` (K5). */
  readonly limit: number;
  readonly continueToken: string | undefined;
}

/** What a valid watch asks for. */
export interface WatchSelection {
  readonly start: WatchStart;
  readonly bookmarks: boolean;
  readonly initialEventsEnd: boolean;
}

/** A boolean parameter: present and neither `0` nor `false` (K27). */
export function booleanParameter(query: URLSearchParams, name: string): boolean | undefined {
  const value = query.get(name);
  if (value === null) return undefined;
  return value !== '0' && value.toLowerCase() !== 'false';
}

/** Whether a watch with this query begins with the existing objects. The query may be invalid. */
export function hasInitialEvents(query: URLSearchParams): boolean {
  const resourceVersion = query.get('resourceVersion') ?? '';
  const isFromStart = resourceVersion === '' || isZero(resourceVersion);
  return booleanParameter(query, 'sendInitialEvents') ?? isFromStart;
}

/** An int64 parameter, limited to what a number holds exactly. Throws a 400 for any other text. */
export function integerParameter(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (!/^[+-]?[0-9]+$/.test(text)) {
    throw badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
  }
  if (BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) {
    throw badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: value out of range`);
  }
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(text), Number.MAX_SAFE_INTEGER));
}

/** Parses the parameters without validating their combination. Throws a 400 for a bad number. */
export function parseListOptions(query: URLSearchParams): ListOptions {
  return {
    labelSelector: query.get('labelSelector') ?? '',
    fieldSelector: query.get('fieldSelector') ?? '',
    isWatch: booleanParameter(query, 'watch') ?? false,
    allowWatchBookmarks: booleanParameter(query, 'allowWatchBookmarks') ?? false,
    resourceVersion: query.get('resourceVersion') ?? '',
    resourceVersionMatch: query.get('resourceVersionMatch') ?? '',
    timeoutSeconds: integerParameter(query, 'timeoutSeconds'),
    limit: Math.max(0, integerParameter(query, 'limit') ?? 0),
    continueToken: query.get('continue') ?? '',
    sendInitialEvents: booleanParameter(query, 'sendInitialEvents'),
  };
}

const UINT64_MAX = 2n ** 64n - 1n;

/** Throws a 400 unless a resourceVersion is empty or a uint64 (K3). */
export function checkResourceVersion(text: string): void {
  const problem = resourceVersionProblem(text);
  if (problem !== undefined) throw badRequest(`invalid resource version: ${problem}`);
}

/** Throws the bare 500 that Kubernetes sends in some places for a bad resourceVersion. */
export function failOnBadResourceVersion(text: string): void {
  const message = resourceVersionProblem(text);
  if (message !== undefined) throw new ApiError({ code: 500, reason: '', message });
}

function resourceVersionProblem(text: string): string | undefined {
  if (text === '') return undefined;
  const isNumber = /^[0-9]+$/.test(text);
  if (isNumber && BigInt(text) <= UINT64_MAX) return undefined;
  const why = isNumber ? 'value out of range' : 'invalid syntax';
  const shown = goQuote(text);
  return `resourceVersion: Invalid value: ${shown}: strconv.ParseUint: parsing ${shown}: ${why}`;
}

/** Whether a resourceVersion means "any": zero in any spelling. */
function isZero(resourceVersion: string): boolean {
  return /^0+$/.test(resourceVersion);
}

/** The freshness a GET asks for by its `resourceVersion` (K5). */
export function getFreshness(resourceVersion: string): Freshness {
  checkResourceVersion(resourceVersion);
  if (resourceVersion === '') return { kind: 'consistent' };
  if (isZero(resourceVersion)) return { kind: 'any' };
  return { kind: 'notOlderThan', resourceVersion };
}

const MATCH = 'resourceVersionMatch';

function forbidden(field: string, text: string): StatusCause {
  return { reason: 'FieldValueForbidden', message: `Forbidden: ${text}`, field };
}

function unsupportedMatch(value: string, supported: readonly string[]): StatusCause {
  const list = supported.map((item) => JSON.stringify(item)).join(', ');
  const message = `Unsupported value: ${JSON.stringify(value)}: supported values: ${list}`;
  return { reason: 'FieldValueNotSupported', message, field: MATCH };
}

function refuse(causes: readonly StatusCause[]): void {
  if (causes.length === 0) return;
  throw invalid({ group: 'meta.k8s.io', kind: 'ListOptions' }, '', causes);
}

function listFaults(options: ListOptions): StatusCause[] {
  const { resourceVersion, resourceVersionMatch: match } = options;
  const causes: StatusCause[] = [];
  if (match !== '') {
    if (resourceVersion === '') {
      causes.push(
        forbidden(MATCH, 'resourceVersionMatch is forbidden unless resourceVersion is provided'),
      );
    }
    if (options.continueToken !== '') {
      causes.push(forbidden(MATCH, 'resourceVersionMatch is forbidden when continue is provided'));
    }
    if (match !== 'Exact' && match !== 'NotOlderThan') {
      causes.push(unsupportedMatch(match, ['Exact', 'NotOlderThan', '']));
    }
    if (match === 'Exact' && resourceVersion === '0') {
      causes.push(
        forbidden(MATCH, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"'),
      );
    }
  }
  if (options.sendInitialEvents !== undefined) {
    causes.push(forbidden('sendInitialEvents', 'sendInitialEvents is forbidden for list'));
  }
  return causes;
}

/** How Kubernetes reads a list, where that changes what its options mean. */
export interface ListSource {
  /** One key is read, so there are no pages, and a limit does not make a revision exact. */
  readonly isPoint?: boolean;
  /** Which pages come from a watch cache, which ignores the limit at resourceVersion `0`. */
  readonly cachedPages?: 'none' | 'first' | 'all';
}

/** What checked options ask of a LIST. Throws 400 for a bad resourceVersion (K3, K5). */
export function selectList(
  options: ListOptions,
  { isPoint = false, cachedPages = 'first' }: ListSource = {},
): ListSelection {
  const { resourceVersion, resourceVersionMatch: match, continueToken } = options;
  const limit = isPoint ? 0 : options.limit;
  if (continueToken !== '') {
    if (resourceVersion !== '' && resourceVersion !== '0') {
      throw badRequest('specifying resource version is not allowed when using continue');
    }
    const isWhole = resourceVersion === '0' && cachedPages === 'all';
    return { freshness: { kind: 'consistent' }, limit: isWhole ? 0 : limit, continueToken };
  }
  const freshness = getFreshness(resourceVersion);
  if (
    freshness.kind === 'any' &&
    limit > 0 &&
    (resourceVersion !== '0' || cachedPages === 'none')
  ) {
    // Every state is at least as new as revision 0, and such a list has pages.
    return {
      freshness: { kind: 'notOlderThan', resourceVersion },
      limit,
      continueToken: undefined,
    };
  }
  // The legacy rule: a limit with N and without a match means exactly N.
  const isExact = match === 'Exact' || (match === '' && limit > 0);
  if (isExact && freshness.kind === 'notOlderThan') {
    return { freshness: { kind: 'exact', resourceVersion }, limit, continueToken: undefined };
  }
  return { freshness, limit, continueToken: undefined };
}

function watchFaults(options: ListOptions, isWatchListEnabled: boolean): StatusCause[] {
  const { resourceVersionMatch: match, sendInitialEvents } = options;
  const causes: StatusCause[] = [];
  if (sendInitialEvents !== undefined) {
    if (match !== 'NotOlderThan') {
      causes.push(
        forbidden(MATCH, 'sendInitialEvents requires setting resourceVersionMatch to NotOlderThan'),
      );
    }
    if (!isWatchListEnabled) {
      causes.push(
        forbidden(
          'sendInitialEvents',
          'sendInitialEvents is forbidden for watch unless the WatchList feature gate is enabled',
        ),
      );
    }
  }
  if (match !== '') {
    if (sendInitialEvents === undefined) {
      causes.push(
        forbidden(
          MATCH,
          'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided',
        ),
      );
    }
    if (match !== 'NotOlderThan') causes.push(unsupportedMatch(match, ['NotOlderThan']));
    if (options.continueToken !== '') {
      causes.push(forbidden(MATCH, 'resourceVersionMatch is forbidden when continue is provided'));
    }
  }
  return causes;
}

/**
 * Adds the defaults of a bare watch (K6), and throws 422 for a bad combination (K4). As in
 * Kubernetes the `watch` parameter selects the rules, even in a `/watch/` path or a DELETE.
 */
export function checkedListOptions(
  sent: ListOptions,
  { isWatchListEnabled }: { readonly isWatchListEnabled: boolean },
): ListOptions {
  const { isWatch, resourceVersion, resourceVersionMatch: match, sendInitialEvents } = sent;
  const isBare = sendInitialEvents === undefined && match === '' && /^0?$/.test(resourceVersion);
  const options =
    isWatch && isBare && isWatchListEnabled
      ? { ...sent, sendInitialEvents: true, resourceVersionMatch: 'NotOlderThan' }
      : sent;
  refuse(isWatch ? watchFaults(options, isWatchListEnabled) : listFaults(options));
  return options;
}

/** What checked options ask of a WATCH (K6). Throws 400 for a bad resourceVersion (K3). */
export function selectWatch(options: ListOptions): WatchSelection {
  const { resourceVersion, sendInitialEvents, allowWatchBookmarks: bookmarks } = options;
  const freshness = getFreshness(resourceVersion);
  if (sendInitialEvents === true) {
    return { start: { kind: 'initialState', freshness }, bookmarks, initialEventsEnd: bookmarks };
  }
  if (freshness.kind === 'notOlderThan') {
    return { start: { kind: 'from', resourceVersion }, bookmarks, initialEventsEnd: false };
  }
  if (sendInitialEvents === false) {
    return { start: { kind: 'now', freshness }, bookmarks, initialEventsEnd: false };
  }
  return { start: { kind: 'initialState', freshness }, bookmarks, initialEventsEnd: false };
}
