/**
 * Service account tokens (K68): JWTs in ES256 or RS256, signed with one key and verified with
 * several, so that keys can be rotated without invalidating tokens.
 * `service-account-authenticator.ts` checks that the account still exists.
 */
import { createHash, createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import {
  checkFields,
  required,
  STRING,
  STRINGS,
  ANY,
  type Rule,
} from '../../base/arguments/check-fields';
import { CompactSign, compactVerify, decodeProtectedHeader } from '../../base/bundled/jose';
import { encodeJson, parseTrustedJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';

/** An object that a token names. */
export interface TokenReference extends JsonObject {
  readonly name: string;
  readonly uid: string;
}

/** A token's JWT claims. Times are seconds since the Unix epoch. */
export interface TokenClaims extends JsonObject {
  readonly aud: readonly string[];
  readonly exp: number;
  readonly iat: number;
  readonly iss: string;
  readonly jti: string;
  readonly 'kubernetes.io': {
    readonly namespace: string;
    readonly serviceaccount: TokenReference;
    readonly pod?: TokenReference;
    readonly secret?: TokenReference;
    readonly node?: TokenReference;
  };
  readonly nbf: number;
  readonly sub: string;
}

/** The issuer and keys of service account tokens. */
export interface ServiceAccountTokensOptions {
  /** The URL in `iss`; also the audience of tokens that are for this API. */
  readonly issuer: string;
  /** Further issuers whose tokens are accepted. */
  readonly acceptedIssuers?: readonly string[];
  /** The audiences of tokens for this API; the issuers if absent or empty. */
  readonly audiences?: readonly string[];
  /** PEM: the private key that signs. */
  readonly signingKey: string;
  /** PEM: further public or private keys that verify tokens. A string may hold several. */
  readonly acceptedKeys: readonly string[];
}

/** Knows which tokens were issued, where a signature is no proof because the key is shared. */
export interface TokenLedger {
  record(token: string, expirySeconds: number): Promise<void>;
  /** Once true for a token, it stays true. */
  admits(token: string, expirySeconds: number): Promise<boolean>;
}

/** `parseKeys` checks the keys, since the message of a rule would show them. */
const OPTION_RULES: Record<keyof ServiceAccountTokensOptions, Rule> = {
  issuer: required(STRING),
  acceptedIssuers: STRINGS,
  audiences: STRINGS,
  signingKey: ANY,
  acceptedKeys: ANY,
};

type Algorithm = 'ES256' | 'RS256';

/** A key with its key id. */
interface NamedKey {
  readonly kid: string;
  readonly algorithm: Algorithm;
  readonly publicKey: KeyObject;
}

type KeyTexts = Pick<ServiceAccountTokensOptions, 'signingKey' | 'acceptedKeys'>;

interface Keys {
  readonly signingKey: KeyObject;
  readonly signer: NamedKey;
  readonly accepted: ReadonlyMap<string, NamedKey>;
}

/** Signs and verifies the tokens of one issuer. */
export class ServiceAccountTokens {
  readonly issuer: string;
  /** The audiences of tokens for this API. */
  readonly audiences: readonly string[];
  /** @internal */
  ledger: TokenLedger | undefined;
  readonly #issuers: readonly string[];
  #keys: Keys;
  #generation = 0;

  /** Throws if a PEM string holds no key, or a key of an unsupported type. */
  constructor(options: ServiceAccountTokensOptions) {
    checkFields('ServiceAccountTokens', options, OPTION_RULES);
    const { issuer, acceptedIssuers = [], audiences = [] } = options;
    this.issuer = issuer;
    this.#issuers = [issuer, ...acceptedIssuers];
    this.audiences = audiences.length === 0 ? this.#issuers : audiences;
    this.#keys = parseKeys(options);
  }

  /** Changes with the keys: a result of `verify` holds for one generation. */
  get generation(): number {
    return this.#generation;
  }

  /** Fails like the constructor. Returns a test for tokens of the keys that this removed. */
  replaceKeys(texts: KeyTexts): (token: string) => boolean {
    const before = this.#keys.accepted;
    this.#keys = parseKeys(texts);
    this.#generation += 1;
    const removed = [...before.keys()].filter((kid) => !this.#keys.accepted.has(kid));
    return (token) => removed.includes(keyIdOf(token));
  }

  async sign(claims: TokenClaims): Promise<string> {
    const { algorithm: alg, kid } = this.#keys.signer;
    const token = await new CompactSign(encodeJson(claims))
      .setProtectedHeader({ alg, kid })
      .sign(this.#keys.signingKey);
    await this.ledger?.record(token, claims.exp);
    return token;
  }

  /** The claims if an accepted key signed the token, even if it has expired; else undefined. */
  async verify(token: string): Promise<TokenClaims | undefined> {
    try {
      const { payload } = await compactVerify(token, ({ kid = '', alg }) => {
        const key = this.#keys.accepted.get(kid);
        if (key?.algorithm !== alg) throw new Error(`no such key: ${kid}`);
        return key.publicKey;
      });
      // Signed with a key of ours, and by this issuer: it has the form that `sign` gives.
      const claims = parseTrustedJson(payload) as TokenClaims;
      return this.#issuers.includes(claims.iss) ? claims : undefined;
    } catch {
      // Not a JWT, or not signed by a key of ours: another kind of credential, or none.
      return undefined;
    }
  }

  /** The public keys as a JSON Web Key Set (RFC 7517), for external verifiers. */
  keySet(): JsonObject {
    const keys = [...this.#keys.accepted.values()].map(({ kid, algorithm: alg, publicKey }) => ({
      use: 'sig',
      kid,
      alg,
      ...(publicKey.export({ format: 'jwk' }) as JsonObject),
    }));
    return { keys };
  }

  get algorithms(): readonly string[] {
    return [...new Set([...this.#keys.accepted.values()].map(({ algorithm }) => algorithm))];
  }
}

function parseKeys({ signingKey, acceptedKeys }: KeyTexts): Keys {
  const privateKey = createPrivateKey(signingKey);
  const signer = namedKey(createPublicKey(signingKey));
  const others = acceptedKeys.flatMap(keyTexts).map((text) => namedKey(createPublicKey(text)));
  const accepted = new Map([signer, ...others].map((key) => [key.kid, key]));
  return { signingKey: privateKey, signer, accepted };
}

function keyIdOf(token: string): string {
  try {
    return decodeProtectedHeader(token).kid ?? '';
  } catch {
    // Not a JWT, such as a static token.
    return '';
  }
}

/** k8s: the key id is the hash of the public key, so it is the same on all servers. */
function namedKey(publicKey: KeyObject): NamedKey {
  const der = publicKey.export({ format: 'der', type: 'spki' });
  const kid = createHash('sha256').update(der).digest('base64url');
  return { kid, algorithm: algorithmOf(publicKey), publicKey };
}

function algorithmOf({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): Algorithm {
  if (asymmetricKeyType === 'rsa') return 'RS256';
  const curve = asymmetricKeyDetails?.namedCurve;
  if (curve === 'prime256v1') return 'ES256';
  const found = curve ?? String(asymmetricKeyType);
  throw new Error(`Unsupported service account key (${found}): it is neither RSA nor EC P-256`);
}

/** Splits PEM into its keys. Text without any is returned as is, so that parsing it fails. */
function keyTexts(text: string): readonly string[] {
  const found = text.match(/-----BEGIN ([A-Z ]*KEY)-----[^-]+-----END \1-----/g);
  // A half-copied file must not revoke the keys in its second half.
  if (found !== null && /-----BEGIN (?![^]*-----END [A-Z ]+-----)/.test(text)) {
    throw new Error('the last PEM block is incomplete');
  }
  return found ?? [text];
}
