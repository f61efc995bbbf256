/** Builds the identity providers and access webhooks of an API server from its flags and files. */
import type { Authenticator, Authorizer } from '../../apiserver/auth';
import {
  ExternalAuthenticator,
  IssuerKeys,
  parseAuthenticationConfig,
  TokenWebhook,
  webhookAuthorizer,
  type AuthenticationConfig,
  type ReviewWebhookOptions,
} from '../../apiserver/external-auth';
import type { Warn } from '../../apiserver/machinery/config-field';
import { WebhookClient } from '../../apiserver/webhook';
import { InvariantError } from '../../base/assert';
import { onAbort } from '../../base/async/abortable';
import { CommandError } from '../../base/failure';
import { NodeHttpsClient, RealClock } from '../../base/node';
import type { HttpsClient } from '../../base/ports/https-client';
import { nullLogger } from '../../base/ports/logger';
import type { AccessOptions } from '../../setup/settings/options';
import type { ServiceContext } from '../service';
import { SERVICE_ACCOUNT_SETTINGS } from '../../setup/settings/settings';
import {
  followConfigFile,
  loadConfigFile,
  type NamedFiles,
} from '../../setup/settings/config-file';
import { oidcIssuerOf } from './oidc-flags';
import { followWebhookTarget, loadWebhookTarget } from '../../setup/kubeconfig/webhook-kubeconfig';

interface Options extends Partial<AccessOptions>, NamedFiles {
  readonly serviceAccountIssuer?: string;
  /** The stand-in for kube-apiserver may have several. */
  readonly serviceAccountIssuers?: readonly string[] | undefined;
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
/** A provider that is down delays the start of `keelson up` by this much at most. */
const PROBE_MS = 5_000;

/** Throws a `CommandError` for a flag or file that {@link openExternalAuth} would reject. */
export function checkExternalAuth(options: Options, warn?: Warn): void {
  const { configOf } = readFlags(options);
  const file = options.authenticationConfig;
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  if (file !== undefined) loadConfigFile(WHAT, file, configOf);
  for (const webhook of [tokenWebhookOf(options), accessWebhookOf(options)]) {
    if (webhook !== undefined) loadWebhookTarget({ ...options, ...webhook }, warn);
  }
}

/** Starts to fetch the providers' keys, and to follow the files. */
export function openExternalAuth(options: Options, parts: Parts): ExternalAuth {
  // Not the server's own client: a login must not depend on the store, or be ended by a reset.
  const client = urlClient(parts);
  const connect = ({ file, version }: Webhook): ReviewWebhookOptions => ({
    ...parts,
    client,
    version,
    target: followWebhookTarget({ ...options, file }, parts),
  });
  const forTokens = tokenWebhookOf(options);
  const forAccess = accessWebhookOf(options);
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

/** The providers whose certificate cannot be verified. Slow ones are left out. */
export async function untrustedProviders(
  options: Options,
): Promise<readonly { readonly url: string; readonly reason: string }[]> {
  const { issuers: ofFlags, configOf } = readFlags(options);
  const file = options.authenticationConfig;
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the cluster is ready
  const issuers = file === undefined ? ofFlags : loadConfigFile(WHAT, file, configOf).issuers;
  const clock = new RealClock();
  const https = new NodeHttpsClient();
  const client = urlClient({ clock, https });
  const cancel = clock.after(PROBE_MS, () => client.close());
  const probes = issuers.map(async ({ source }) => {
    const keys = new IssuerKeys(source, { client, clock, logger: nullLogger });
    const reason = (await keys.firstFetch) ?? '';
    keys.close();
    return reason.includes('x509: ') ? [{ url: source.url, reason }] : [];
  });
  const untrusted = (await Promise.all(probes)).flat();
  cancel();
  https.close();
  return untrusted;
}

function urlClient({ clock, https }: Pick<Parts, 'clock' | 'https'>): WebhookClient {
  return new WebhookClient({
    clock,
    https,
    services: {
      verify: (endpoint) => Promise.resolve(endpoint),
      resolve: () => Promise.reject(new InvariantError('a URL names no Service')),
    },
  });
}

/** The issuer of the `--oidc-*` flags, and a config parser that rejects conflicts with flags. */
function readFlags(options: Options): AuthenticationConfig & {
  readonly configOf: (text: string) => AuthenticationConfig;
} {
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
