/** A real OpenID Connect provider on loopback, whose keys can be rotated and which can fail. */
import { generateKeyPairSync, randomUUID, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { SignJWT } from 'jose';
import { get1 } from '../../../../apiserver/test-support/tls-client';
import { createAuthority, issueCertificate } from '../../../../base/node';

// eslint-disable-next-line @typescript-eslint/no-require-imports -- the package has no types
const { Provider } = require('oidc-provider') as {
  readonly Provider: new (issuer: string, config: object) => { callback(): RequestListener };
};

/** The audience of the provider's tokens. */
export const CLIENT_ID = 'kubernetes';
const REDIRECT_URI = 'http://127.0.0.1/callback';

/** A signing key. */
export interface Key {
  readonly kid: string;
  readonly privateKey: KeyObject;
}

/** A new RSA key, or one on the curve P-256. */
export function newKey(type: 'rsa' | 'ec' = 'rsa'): Key {
  const { privateKey } =
    type === 'rsa'
      ? generateKeyPairSync(type, { modulusLength: 2048 })
      : generateKeyPairSync(type, { namedCurve: 'P-256' });
  return { kid: randomUUID(), privateKey };
}

/** How {@link IdentityProvider.sign} departs from the provider's own tokens. */
export interface Signing {
  readonly key?: Key;
  readonly header?: object;
}

/** The package `oidc-provider` behind HTTPS. Each account's claims follow from its name. */
export class IdentityProvider {
  readonly url: string;
  /** PEM. */
  readonly authority: string;
  /** While it is `down`, connections are closed. While it is `slow`, requests wait. */
  #state: 'up' | 'down' | 'slow' = 'up';
  #keys: readonly [Key, ...Key[]] = [newKey()];
  #listener: RequestListener;
  readonly #port: number;
  readonly #server: Server;
  readonly #waiting: (() => void)[] = [];

  private constructor(server: Server, authority: string) {
    this.#server = server;
    this.#port = (server.address() as AddressInfo).port;
    this.url = `https://127.0.0.1:${this.#port}`;
    this.authority = authority;
    this.#listener = listenerOf(this.url, this.#keys);
    server.on('request', (request: IncomingMessage, response) => {
      const serve = (): void => this.#listener(request, response);
      if (this.#state === 'down') request.socket.destroy();
      else if (this.#state === 'slow') this.#waiting.push(serve);
      else serve();
    });
  }

  static async start(): Promise<IdentityProvider> {
    const validity = { validDays: 1, nowMs: Date.now() };
    const ca = await createAuthority({ commonName: 'provider-ca', ...validity });
    const { certificate: cert, key } = await issueCertificate(ca, {
      commonName: 'provider',
      organizations: [],
      dnsNames: [],
      ipAddresses: ['127.0.0.1'],
      usages: ['server'],
      ...validity,
    });
    const server = createServer({ cert, key });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return new IdentityProvider(server, ca.certificate);
  }

  /** The published keys. The first one signs. */
  get keys(): readonly [Key, ...Key[]] {
    return this.#keys;
  }

  /** The requests that wait because the provider is slow. */
  get waitingCount(): number {
    return this.#waiting.length;
  }

  publish(...keys: readonly [Key, ...Key[]]): void {
    this.#keys = keys;
    this.#listener = listenerOf(this.url, keys);
  }

  become(state: 'up' | 'down' | 'slow'): void {
    this.#state = state;
    if (state === 'up') for (const serve of this.#waiting.splice(0)) serve();
  }

  /** Goes through the authorization code flow as a browser does, and returns the ID token. */
  async logIn(login: string): Promise<string> {
    const cookies = new Map<string, string>();
    const visit = async (url: string, form?: Record<string, string>): ReturnType<typeof get1> => {
      const response = await get1(
        { port: this.#port, authority: this.authority },
        {
          path: url.replace(this.url, ''),
          headers: {
            cookie: [...cookies.values()].join('; '),
            'content-type': 'application/x-www-form-urlencoded',
          },
          ...(form && { method: 'POST', body: new URLSearchParams(form).toString() }),
        },
      );
      for (const cookie of response.headers['set-cookie'] ?? []) {
        cookies.set(cookie.replace(/=.*/, ''), cookie.replace(/;.*/, ''));
      }
      return response;
    };
    const follow = async (url: string, form?: Record<string, string>): Promise<string> => {
      const { headers, text } = await visit(url, form);
      if (headers.location === undefined) throw new Error(`${url} returned ${text}`);
      return headers.location;
    };
    const client = { client_id: CLIENT_ID, redirect_uri: REDIRECT_URI };
    const query = new URLSearchParams({ ...client, response_type: 'code', scope: 'openid' });
    let location = await follow(`/auth?${query.toString()}`);
    for (const prompt of ['login', 'consent']) {
      location = await follow(await follow(location, { prompt, login }));
    }
    const code = new URL(location).searchParams.get('code') ?? '';
    const form = { ...client, client_secret: 'secret', grant_type: 'authorization_code', code };
    return (JSON.parse((await visit('/token', form)).text) as { id_token: string }).id_token;
  }

  /** A token that the provider would not issue: alice's, with other claims, header or key. */
  sign(claims: object = {}, { key = this.#keys[0], header }: Signing = {}): Promise<string> {
    const exp = Math.floor(Date.now() / 1000) + 600;
    // The nonce keeps a server from finding the token in its cache.
    const usual = { iss: this.url, aud: CLIENT_ID, exp, nonce: randomUUID(), ...claimsOf('alice') };
    return new SignJWT({ ...usual, ...claims })
      .setProtectedHeader({ alg: 'RS256', kid: key.kid, ...header })
      .sign(key.privateKey);
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

function claimsOf(sub: string): object {
  return { sub, email: `${sub}@example.com`, email_verified: true, groups: ['dev'], team: 'a,b' };
}

function listenerOf(issuer: string, keys: readonly Key[]): RequestListener {
  const client = {
    client_id: CLIENT_ID,
    client_secret: 'secret',
    redirect_uris: [REDIRECT_URI],
    token_endpoint_auth_method: 'client_secret_post',
  };
  const jwks = keys.map(({ kid, privateKey }) => ({
    ...privateKey.export({ format: 'jwk' }),
    kid,
  }));
  const artifacts = ['AccessToken', 'Grant', 'IdToken', 'Interaction', 'Session'];
  return new Provider(issuer, {
    clients: [client],
    jwks: { keys: jwks },
    claims: { openid: Object.keys(claimsOf('')) },
    ttl: Object.fromEntries(artifacts.map((name) => [name, 600])),
    findAccount: (_: unknown, sub: string) => ({ accountId: sub, claims: () => claimsOf(sub) }),
  }).callback();
}
