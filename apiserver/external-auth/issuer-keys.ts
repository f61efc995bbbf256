/**
 * The signing keys of one identity provider, found by OpenID Connect discovery. They are fetched
 * at the start, periodically, and when a token fits none of them. A failed fetch keeps the known
 * keys, so that an outage of the provider does not lock out users who have a token.
 */
import {
  compactVerify,
  createLocalJWKSet,
  errors,
  type JSONWebKeySet,
} from '../../base/bundled/jose';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { urlTarget, type WebhookClient } from '../webhook';
import { TokenError } from './expressions';

/** The algorithms that Kubernetes allows. All are asymmetric, because the keys are public. */
export const SIGNING_ALGORITHMS: readonly string[] = ['RS', 'ES', 'PS'].flatMap((family) =>
  [256, 384, 512].map((bits) => `${family}${bits}`),
);

/** Where the keys of an issuer are. */
export interface KeySource {
  readonly url: string;
  readonly discoveryUrl: string;
  /** PEM. If empty, the system's CAs are trusted. */
  readonly caBundle: string;
}

/** What calls to providers and webhooks need. The clock is real, even if the cluster's is not. */
export interface CallParts {
  readonly client: Pick<WebhookClient, 'send'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Bounds how long a key is trusted after its provider has withdrawn it. */
const REFRESH_MS = 5 * 60_000;
const RETRY_MS = 10_000;
/** Anyone can send tokens with an unknown key, and must not flood the provider that way. */
const FETCH_INTERVAL_MS_MIN = 1_000;
/** Kubernetes ignores `use`, `alg` and `key_ops`, for which jose would reject a key. */
const KEY_MEMBERS = ['kty', 'kid', 'n', 'e', 'crv', 'x', 'y'];
const LIMITS = { timeoutSeconds: 30, responseBytesMax: 1024 * 1024 };

type KeySet = ReturnType<typeof createLocalJWKSet>;

/** Verifies the signatures of one issuer. */
export class IssuerKeys {
  /** Resolves when the first fetch ends: with the reason if it fails. */
  readonly firstFetch: Promise<string | undefined>;
  readonly #source: KeySource;
  readonly #parts: CallParts;
  readonly #closed = new AbortController();
  #keys = createLocalJWKSet({ keys: [] });
  #keysUrl: string | undefined;
  /** The fetch in flight. Resolves with the reason if it fails. */
  #fetching: Promise<string | undefined> | undefined;
  #lastFetchMs = -Infinity;
  #cancelRefresh: Cancel | undefined;

  /** Starts the first fetch. */
  constructor(source: KeySource, parts: CallParts) {
    this.#source = source;
    this.#parts = parts;
    this.firstFetch = this.#refresh();
  }

  /** Rejects with a `TokenError` unless a key of the issuer signed the token. */
  async verify(token: string, algorithms: readonly string[]): Promise<void> {
    if ((await this.#problemOf(token, algorithms)) === undefined) return;
    const failure = await this.#refresh();
    const problem = await this.#problemOf(token, algorithms);
    if (problem === undefined) return;
    throw new TokenError(failure === undefined ? problem : `cannot fetch the keys: ${failure}`);
  }

  close(): void {
    this.#closed.abort();
    this.#cancelRefresh?.();
  }

  /** Returns a problem that other keys could solve, and throws any other. */
  async #problemOf(token: string, algorithms: readonly string[]): Promise<string | undefined> {
    const options = { algorithms: [...algorithms] };
    // An empty or null key id counts as none.
    const keyFor = ({ alg, kid }: { alg: string; kid?: string }): ReturnType<KeySet> =>
      this.#keys({ alg, ...(kid && { kid }) });
    try {
      await compactVerify(token, keyFor, options);
      return undefined;
    } catch (error) {
      if (error instanceof errors.JOSEAlgNotAllowed) {
        throw new TokenError(`the signing algorithm is not one of ${algorithms.join(', ')}`);
      }
      if (error instanceof errors.JWSInvalid) throw new TokenError(error.message);
      // A token without a key id may fit several keys.
      for await (const key of error instanceof errors.JWKSMultipleMatchingKeys ? error : []) {
        if (await compactVerify(token, key, options).then(Boolean, () => false)) return undefined;
      }
      return `no key of the issuer verifies the signature: ${(error as Error).message}`;
    }
  }

  #refresh(): Promise<string | undefined> {
    this.#fetching ??= this.#fetch().then(
      () => this.#settle(undefined),
      (error: unknown) => this.#settle((error as Error).message),
    );
    return this.#fetching;
  }

  #settle(failure: string | undefined): string | undefined {
    const { clock, logger } = this.#parts;
    this.#fetching = undefined;
    this.#cancelRefresh?.();
    if (this.#closed.signal.aborted) return failure;
    const waitMs = failure === undefined ? REFRESH_MS : RETRY_MS;
    this.#cancelRefresh = clock.after(waitMs, () => void this.#refresh());
    if (failure !== undefined) {
      const issuer = this.#source.url;
      logger.warn('failed to fetch the keys of an identity provider', { issuer, cause: failure });
    }
    return failure;
  }

  async #fetch(): Promise<void> {
    const { clock } = this.#parts;
    const waitMs = this.#lastFetchMs + FETCH_INTERVAL_MS_MIN - clock.monotonicMs();
    if (waitMs > 0) await delay(clock, waitMs, this.#closed.signal);
    this.#lastFetchMs = clock.monotonicMs();
    const url = this.#keysUrl ?? (await this.#discover());
    // After a failure, discovery runs again: the keys may have moved.
    this.#keysUrl = undefined;
    this.#keys = createLocalJWKSet(publicKeysOf(await this.#get(url)));
    this.#keysUrl = url;
  }

  async #discover(): Promise<string> {
    const { url, discoveryUrl } = this.#source;
    const { issuer, jwks_uri: keysUrl } = await this.#get(discoveryUrl);
    if (issuer !== url) {
      throw new Error(`${discoveryUrl} names the issuer ${JSON.stringify(issuer)}, not "${url}"`);
    }
    if (typeof keysUrl === 'string' && keysUrl.startsWith('https://')) return keysUrl;
    throw new Error(`${discoveryUrl} has no https URL in jwks_uri`);
  }

  #get(url: string): Promise<JsonObject> {
    const target = urlTarget(new URL(url), { caBundle: this.#source.caBundle });
    return this.#parts.client.send(target, { ...LIMITS, signal: this.#closed.signal });
  }
}

/** Leaves out a key that was published with its private part, because anyone can sign with it. */
function publicKeysOf({ keys: given }: JsonObject): JSONWebKeySet {
  if (!isJsonArray(given)) throw new Error('the key set has no list of keys');
  const keys = given
    .filter(isJsonObject)
    .filter((key) => !key['d'])
    .map((key) =>
      Object.entries(key).filter(([name, value]) => value && KEY_MEMBERS.includes(name)),
    );
  return { keys: keys.map((members) => Object.fromEntries(members)) };
}
