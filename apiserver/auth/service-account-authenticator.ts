/**
 * Authentication by service account token (K68). The signature is verified once. Each request
 * checks the validity period, the audience, and that the account and the bound object still exist
 * with the same uids. The lookup uses the watch caches, and confirms a miss against the store.
 */
import type { Clock } from '../../base/ports/clock';
import type { ApiRequest } from '../machinery/api-handler';
import { textAt } from '../machinery/fields';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import { parseTimestamp } from '../machinery/time';
import type { Storage } from '../storage';
import type { AuthenticationResult, Authenticator } from './authenticator';
import { bearerToken } from './bearer';
import { goList } from './escalation';
import { serviceAccountGroups, serviceAccountUser } from './service-account-name';
import type { ServiceAccountTokens, TokenClaims, TokenReference } from './service-account-tokens';
import type { UserInfo } from './user';

export interface ServiceAccountAuthenticatorOptions {
  readonly tokens: ServiceAccountTokens;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get'>;
  readonly clock: Clock;
}

/** Size of the cache of verified tokens. Each takes about a kilobyte. */
const REMEMBERED_MAX = 4_096;
/** Allows for clock skew between API servers, as in Kubernetes. */
const LEEWAY_SECONDS = 60;

const NOT_ISSUED =
  'service account token is not on record, so a removed machine may have signed it: ' +
  'request a new token';

/** Recognises the tokens of one issuer. */
export class ServiceAccountAuthenticator implements Authenticator {
  readonly #options: ServiceAccountAuthenticatorOptions;
  /** Verified tokens, least recently used first. */
  readonly #remembered = new Map<string, TokenClaims>();
  /** The verified tokens that the ledger has admitted. */
  readonly #issued = new WeakSet<TokenClaims>();
  /** The generation of the keys that verified the cached tokens. */
  #generation = 0;

  constructor(options: ServiceAccountAuthenticatorOptions) {
    this.#options = options;
  }

  async authenticate(
    request: ApiRequest,
    audiences = this.#options.tokens.audiences,
  ): Promise<AuthenticationResult> {
    const token = bearerToken(request);
    const claims = token === undefined ? undefined : await this.#claimsOf(token);
    if (token === undefined || claims === undefined) return { kind: 'notMine' };
    const shared = audiences.filter((audience) => claims.aud.includes(audience));
    const reason =
      this.#timeProblem(claims) ??
      (shared.length === 0 ? audienceProblem(claims, audiences) : await this.#whatIsGone(claims));
    if (reason !== undefined) return { kind: 'rejected', reason };
    const { ledger } = this.#options.tokens;
    if (ledger !== undefined && !this.#issued.has(claims)) {
      const isIssued =
        (await this.#isInItsSecret(token, claims)) || (await ledger.admits(token, claims.exp));
      if (!isIssued) return { kind: 'rejected', reason: NOT_ISSUED };
      this.#issued.add(claims);
    }
    const expiresMs = (claims.exp + LEEWAY_SECONDS + 1) * 1000;
    return { kind: 'user', user: userOf(claims), audiences: shared, expiresMs };
  }

  async #claimsOf(token: string): Promise<TokenClaims | undefined> {
    const { tokens } = this.#options;
    const { generation } = tokens;
    if (this.#generation !== generation) this.#remembered.clear();
    this.#generation = generation;
    const claims = this.#remembered.get(token) ?? (await tokens.verify(token));
    if (tokens.generation !== generation) return this.#claimsOf(token);
    if (claims === undefined) return undefined;
    this.#remembered.delete(token);
    if (claims.exp + LEEWAY_SECONDS < this.#nowSeconds()) return claims;
    this.#remembered.set(token, claims);
    for (const oldest of this.#remembered.keys()) {
      if (this.#remembered.size <= REMEMBERED_MAX) break;
      this.#remembered.delete(oldest);
    }
    return claims;
  }

  #timeProblem({ exp, nbf }: TokenClaims): string | undefined {
    const now = this.#nowSeconds();
    if (now > exp + LEEWAY_SECONDS) return 'service account token has expired';
    return now < nbf - LEEWAY_SECONDS ? 'service account token is not valid yet' : undefined;
  }

  /** Deleting the account, or the object that a token is bound to, invalidates the token. */
  async #whatIsGone({ 'kubernetes.io': about }: TokenClaims): Promise<string | undefined> {
    const { namespace, serviceaccount, pod, secret, node } = about;
    if (!(await this.#exists('serviceaccounts', namespace, serviceaccount))) {
      return `service account ${namespace}/${serviceaccount.name} has been deleted`;
    }
    const isBound =
      (pod === undefined || (await this.#exists('pods', namespace, pod))) &&
      (secret === undefined || (await this.#exists('secrets', namespace, secret))) &&
      // A pod token's node is informational. Only a token bound to the node itself needs it.
      (node === undefined || pod !== undefined || (await this.#exists('nodes', '', node)));
    return isBound ? undefined : 'service account token has been invalidated';
  }

  /** A token Secret is its token's record, however long ago that was issued. */
  async #isInItsSecret(token: string, claims: TokenClaims): Promise<boolean> {
    const { namespace, secret } = claims['kubernetes.io'];
    if (secret === undefined) return false;
    const storage = this.#options.storageOf({ group: '', resource: 'secrets' });
    const found = await storage.get(`${namespace}/${secret.name}`, { kind: 'any' });
    return textAt(found?.object, 'data', 'token') === Buffer.from(token).toString('base64');
  }

  async #exists(resource: string, namespace: string, ref: TokenReference): Promise<boolean> {
    const storage = this.#options.storageOf({ group: '', resource });
    const path = namespace === '' ? ref.name : `${namespace}/${ref.name}`;
    const isThere = (object: KubernetesObject | undefined): boolean =>
      object?.metadata.uid === ref.uid && !this.#isDeleted(object);
    return (
      isThere((await storage.get(path, { kind: 'any' }))?.object) ||
      isThere((await storage.get(path, { kind: 'consistent' }))?.object)
    );
  }

  #isDeleted({ metadata }: KubernetesObject): boolean {
    const deletion = parseTimestamp(metadata.deletionTimestamp ?? '');
    return deletion !== undefined && deletion.wallMs / 1000 < this.#nowSeconds() - LEEWAY_SECONDS;
  }

  #nowSeconds(): number {
    return Math.floor(this.#options.clock.wallMs() / 1000);
  }
}

function audienceProblem({ aud }: TokenClaims, wanted: readonly string[]): string {
  return `token audiences ${goList(aud)} is invalid for the target audiences ${goList(wanted)}`;
}

function userOf({ jti, 'kubernetes.io': about }: TokenClaims): UserInfo {
  const { namespace, serviceaccount, pod, node } = about;
  const of = (kind: string, ref: TokenReference | undefined): UserInfo['extra'] =>
    ref === undefined
      ? {}
      : {
          [`authentication.kubernetes.io/${kind}-name`]: [ref.name],
          ...(ref.uid !== '' && { [`authentication.kubernetes.io/${kind}-uid`]: [ref.uid] }),
        };
  return {
    name: serviceAccountUser({ namespace, name: serviceaccount.name }),
    uid: serviceaccount.uid,
    groups: serviceAccountGroups(namespace),
    extra: {
      'authentication.kubernetes.io/credential-id': [`JTI=${jti}`],
      ...of('node', node),
      ...of('pod', pod),
    },
  };
}
