/** Builds the identity providers and access webhooks of an API server from its flags and files. */
import type { Authenticator, Authorizer } from '../../apiserver/auth';
import {
  ExternalAuthenticator,
  parseAuthenticationConfig,
  TokenWebhook,
  webhookAuthorizer,
  type AuthenticationConfig,
  type ReviewWebhookOptions,
} from '../../apiserver/external-auth';
import { WebhookClient } from '../../apiserver/webhook';
import { InvariantError } from '../../base/assert';
import { onAbort } from '../../base/async/abortable';
import { CommandError } from '../../base/failure';
import type { HttpsClient } from '../../base/ports/https-client';
import type { AccessOptions } from '../options';
import { systemAuthorities } from '../../base/node/system-authorities';
import type { ServiceContext } from '../service';
import { SERVICE_ACCOUNT_SETTINGS } from '../settings';
import { followConfigFile, loadConfigFile } from './config-file';
import { oidcIssuerOf } from './oidc-flags';
import { followWebhookTarget, loadWebhookTarget } from './webhook-kubeconfig';

interface Options extends Partial<AccessOptions> {
  readonly serviceAccountIssuer?: string;
  /** The stand-in for kube-apiserver may have several. */
  readonly serviceAccountIssuers?: readonly string[];
}

interface Parts extends Pick<ServiceContext, 'clock' | 'logger'> {
  readonly https: HttpsClient;
  /** The audiences of this API. */
  readonly audiences: readonly string[];
  /** Aborts when the server closes. */
  readonly signal: AbortSignal;
}

interface Webhook extends Pick<ReviewWebhookOptions, 'version'> {
  readonly file: string;
}

interface ExternalAuth {
  readonly authenticator: Authenticator;
  /** Takes the webhook client of a server, which knows its flow control. */
  readonly authorizer: ((webhooks: WebhookClient) => Authorizer) | undefined;
}

const WHAT = 'authentication configuration';

/** Throws a `CommandError` for a flag or file that {@link openExternalAuth} would reject. */
export function checkExternalAuth(options: Options): void {
  const { configOf } = readFlags(options);
  const file = options.authenticationConfig;
  if (file !== undefined) loadConfigFile(WHAT, file, configOf);
  for (const webhook of [tokenWebhookOf(options), accessWebhookOf(options)]) {
    if (webhook !== undefined) loadWebhookTarget(webhook.file);
  }
}

/** Starts to fetch the providers' keys, and to follow the files. */
export function openExternalAuth(options: Options, parts: Parts): ExternalAuth {
  // Not the server's own client: a login must not depend on the store, or be ended by a reset.
  const client = new WebhookClient({
    clock: parts.clock,
    https: trustingSystem(parts.https),
    services: {
      verify: (endpoint) => Promise.resolve(endpoint),
      resolve: () => Promise.reject(new InvariantError('a URL names no Service')),
    },
  });
  const connect = ({ file, version }: Webhook): ReviewWebhookOptions => ({
    ...parts,
    client,
    version,
    target: followWebhookTarget(file, parts),
  });
  const [forTokens, forAccess] = [tokenWebhookOf(options), accessWebhookOf(options)];
  const ttlMs = options.authenticationTokenWebhookCacheTtl ?? 120_000;
  const webhook = forTokens && new TokenWebhook(connect(forTokens), ttlMs);
  const authenticator = new ExternalAuthenticator({ ...parts, client, webhook });
  onAbort(parts.signal, () => {
    authenticator.close();
    client.close();
  });
  const { issuers, configOf } = readFlags(options);
  const file = options.authenticationConfig;
  if (file === undefined) authenticator.use({ issuers });
  else followConfigFile(WHAT, file, (text) => authenticator.use(configOf(text)), parts);
  const ttl = {
    allowedMs: options.authorizationWebhookCacheAuthorizedTtl ?? 300_000,
    otherMs: options.authorizationWebhookCacheUnauthorizedTtl ?? 30_000,
  };
  const hook = forAccess && connect(forAccess);
  return {
    authenticator,
    authorizer: hook && (({ slowCalls }) => webhookAuthorizer(hook, ttl, slowCalls)),
  };
}

/** Without a CA, Node.js would trust its own list, which lacks a company's CA. */
function trustingSystem(https: HttpsClient): HttpsClient {
  let system: string | undefined;
  return {
    request(request) {
      const { trust, isPlain } = request;
      if (isPlain === true || trust.caBundle) return https.request(request);
      system ??= systemAuthorities(process.env);
      return https.request({ ...request, trust: { ...trust, caBundle: system } });
    },
    close: () => https.close(),
  };
}

/** The issuer of the flags, and the reader of a file, which must not contradict them. */
function readFlags(
  options: Options,
): AuthenticationConfig & { readonly configOf: (text: string) => AuthenticationConfig } {
  const { serviceAccountIssuer = SERVICE_ACCOUNT_SETTINGS.serviceAccountIssuer.default } = options;
  const { serviceAccountIssuers: ownIssuers = [serviceAccountIssuer] } = options;
  const issuers = [oidcIssuerOf(options, ownIssuers) ?? []].flat();
  const configOf = (text: string): AuthenticationConfig => {
    const config = parseAuthenticationConfig(text, ownIssuers);
    if (config.issuers.length > 0 && issuers.length > 0) {
      throw new Error('"jwt" cannot be combined with the --oidc-* flags');
    }
    if (config.anonymous?.isEnabled === true && options.anonymousAuth === false) {
      throw new Error('"anonymous.enabled" cannot be combined with --anonymous-auth=false');
    }
    return { ...config, issuers: [...issuers, ...config.issuers] };
  };
  return { issuers, configOf };
}

function tokenWebhookOf(options: Options): Webhook | undefined {
  const { authenticationTokenWebhookConfigFile: file, authenticationTokenWebhookVersion } = options;
  if (file === undefined) return undefined;
  return { file, version: versionOf('authentication-token', authenticationTokenWebhookVersion) };
}

function accessWebhookOf(options: Options): Webhook | undefined {
  const { authorizationWebhookConfigFile: file, authorizationWebhookVersion: version } = options;
  if ((file !== undefined) !== (options.authorizationMode ?? '').includes('Webhook')) {
    throw new CommandError(
      '--authorization-webhook-config-file and Webhook in --authorization-mode require each other.',
    );
  }
  return file === undefined ? undefined : { file, version: versionOf('authorization', version) };
}

function versionOf(webhook: string, version = 'v1beta1'): Webhook['version'] {
  if (version === 'v1' || version === 'v1beta1') return version;
  throw new CommandError(`--${webhook}-webhook-version must be v1 or v1beta1, got ${version}.`);
}
