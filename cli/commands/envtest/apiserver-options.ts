/** Translates the honoured flags of kube-apiserver, with upstream's defaults, into options. */
import { isIP } from 'node:net';
import { parseDuration } from '../../../apiserver/cel';
import { gateProblem, isLackedFeature, type KubernetesVersion } from '../../../apiserver/features';
import type { ApiServerLimits } from '../../../apiserver/limits';
import { flagName, type GivenOptions, type Setting } from '../../../base/arguments/settings';
import { CommandError } from '../../../base/failure';
import { formatAddress } from '../../../base/node';
import type { ApiServerStandInOptions } from '../../../testing/envtest/start-apiserver';
import type { AccessOptions, LogOptions } from '../../../setup/settings/options';
import {
  ACCESS_SETTINGS,
  API_SETTINGS,
  FRONT_PROXY_SETTINGS,
} from '../../../setup/settings/settings';
import type { GoFlags } from '../../flags/go/go-flags';
import { toggleOf } from '../../flags/parsers';
import { APISERVER_FLAGS } from './flags/apiserver-flags';

type Warn = (message: string) => void;

const SETTINGS = { ...API_SETTINGS, ...FRONT_PROXY_SETTINGS };

/** The settings of keelson that kube-apiserver has too. {@link honouredGates} reads the gates. */
const SHARED = Object.entries(SETTINGS)
  .map(([name, setting]) => {
    return { name, setting, flag: name === 'tokenFile' ? 'token-auth-file' : flagName(name) };
  })
  .filter(({ name, flag }) => name !== 'featureGates' && flag in APISERVER_FLAGS.honoured);

/** The flags that {@link settingsOf} reads. */
export const SETTING_FLAGS: readonly string[] = SHARED.map(({ flag }) => flag);

/** Throws a `CommandError` for a missing or unusable flag. */
export function standInOptionsOf(flags: GoFlags, warn: Warn): ApiServerStandInOptions {
  if (flags.bool('allow-privileged') === undefined) {
    warn('privileged containers are allowed, although --allow-privileged is not set');
  }
  return {
    name: 'kube-apiserver',
    listen: listenAddress(flags),
    certDir: flags.text('cert-dir') ?? '/var/run/kubernetes',
    cache: flags.bool('watch-cache') ?? true,
    etcdServers: required(flags, 'etcd-servers').map((url) => etcdUrl(url, flags)),
    etcdPrefix: `/${flags.text('etcd-prefix') ?? 'registry'}`.replace(/\/+(?=\/|$)/g, ''),
    serviceAccountIssuers: required(flags, 'service-account-issuer'),
    serviceAccountKeyFiles: required(flags, 'service-account-key-file'),
    serviceAccountSigningKeyFile: required(flags, 'service-account-signing-key-file').at(-1) ?? '',
    apiAudiences: flags.all('api-audiences'),
    serviceClusterIpRange: '10.0.0.0/24',
    limits: limitsOf(flags),
    requestheaderAllowedNames: [],
    requestheaderUsernameHeaders: [],
    requestheaderUidHeaders: [],
    requestheaderGroupHeaders: [],
    requestheaderExtraHeadersPrefix: [],
    ...settingsOf(flags),
    ...accessOf(flags, warn),
    ...defined({
      advertiseAddress: ipAddress(flags, 'advertise-address'),
      apiserverCount: nonZero(flags.count('apiserver-count')),
      tlsCertFile: flags.text('tls-cert-file'),
      tlsPrivateKeyFile: flags.text('tls-private-key-file'),
      clientCaFile: flags.text('client-ca-file'),
      etcdCafile: flags.text('etcd-cafile'),
      etcdCertfile: flags.text('etcd-certfile'),
      etcdKeyfile: flags.text('etcd-keyfile'),
    }),
  };
}

/** The part of `--feature-gates` that keelson implements. The rest is a warning, not an error. */
export function honouredGates(
  flags: GoFlags,
  version: KubernetesVersion,
  warn: Warn,
): Readonly<Record<string, boolean>> {
  const honoured: Record<string, boolean> = {};
  const ignored: string[] = [];
  for (const text of flags.all('feature-gates')) {
    const pair = toggleOf(text.replace(/^(kube)?:/, ''));
    if (
      pair === undefined ||
      isLackedFeature(...pair) ||
      gateProblem(...pair, version) !== undefined
    )
      ignored.push(text);
    else honoured[pair[0]] = pair[1];
  }
  if (ignored.length > 0) warn(`--feature-gates without effect: ${ignored.join(', ')}`);
  return honoured;
}

/** Reads `-v` and `--logging-format`. By klog's convention, debug output starts at level 4. */
export function logOptionsOf(flags: GoFlags): LogOptions {
  const logFormat = flags.text('logging-format') ?? 'text';
  if (logFormat !== 'text' && logFormat !== 'json') {
    throw new CommandError(`--logging-format must be text or json, got ${logFormat}.`);
  }
  return {
    logFormat: logFormat === 'json' ? 'json' : 'human',
    logLevel: (flags.count('v') ?? 0) >= 4 ? 'debug' : 'info',
  };
}

function listenAddress(flags: GoFlags): string {
  const port = flags.count('secure-port') ?? 6443;
  if (port < 1 || port > 65_535) {
    throw new CommandError(`--secure-port must be from 1 to 65535, got ${port}.`);
  }
  return formatAddress({ host: ipAddress(flags, 'bind-address') ?? '0.0.0.0', port });
}

function etcdUrl(text: string, flags: GoFlags): string {
  const scheme = flags.text('etcd-cafile') === undefined ? 'http' : 'https';
  const url = text.includes('://') ? text : `${scheme}://${text}`;
  if (/^https?:/.test(url) && URL.canParse(url)) return new URL(url).origin;
  throw new CommandError(`--etcd-servers must be http or https URLs, got ${text}.`);
}

/** The authorizers, and whether anonymous requests are served. It overrides {@link settingsOf}. */
export function accessOf(flags: GoFlags, warn: Warn): AccessOptions {
  const modes = flags.all('authorization-mode');
  // The Node authorizer only grants permissions, so leaving it out is safe.
  const others = modes.filter((mode) => mode !== 'Node');
  const withWebhook = ACCESS_SETTINGS.authorizationMode.choices.find(
    (choice) => others.includes('Webhook') && choice === others.join(),
  );
  const isSupported =
    withWebhook !== undefined || others.every((mode) => mode === 'RBAC' || mode === 'AlwaysAllow');
  if (!isSupported || (modes.length > 0 && others.length === 0)) {
    throw new CommandError(
      `--authorization-mode=${modes.join(',')} is not supported. Use RBAC, Webhook, both, or AlwaysAllow.`,
    );
  }
  if (modes.includes('Node'))
    warn('--authorization-mode=Node has no effect: keelson has no Node authorizer');
  if (modes.length === 0 || modes.includes('AlwaysAllow')) {
    // As upstream: anonymous requests would have full access.
    return { authorizationMode: 'AlwaysAllow', anonymousAuth: false };
  }
  return {
    authorizationMode: withWebhook ?? 'RBAC',
    anonymousAuth: flags.bool('anonymous-auth') ?? true,
  };
}

/** The settings that the flags give, without defaults. */
export function settingsOf(flags: GoFlags): GivenOptions<typeof SETTINGS> {
  const entries = SHARED.map(({ name, flag, setting }) => [name, valueOf(flags, flag, setting)]);
  return defined(Object.fromEntries(entries) as GivenOptions<typeof SETTINGS>);
}

function valueOf(flags: GoFlags, flag: string, { kind, min }: Setting): unknown {
  const text = flags.text(flag);
  if (text === undefined || kind === 'text' || kind === 'file') return text;
  if (kind === 'boolean') return flags.bool(flag);
  if (kind === 'integer') return min === 1 ? nonZero(flags.count(flag)) : flags.count(flag);
  if (kind === 'interval') return Number(parseDuration(text)?.nanos) / 1e6;
  return flags.all(flag);
}

/** The limits that the flags give, without defaults. */
export function limitsOf(flags: GoFlags): Partial<ApiServerLimits> {
  const inFlight = (name: string): number | undefined =>
    flags.count(name) === 0 ? Number.MAX_SAFE_INTEGER : flags.count(name);
  const timeoutNanos = Number(parseDuration(flags.text('request-timeout') ?? '0')?.nanos);
  if (!(timeoutNanos >= 0)) throw new CommandError('--request-timeout must not be negative.');
  return defined({
    readRequestsInFlightMax: inFlight('max-requests-inflight'),
    writeRequestsInFlightMax: inFlight('max-mutating-requests-inflight'),
    requestTimeoutMs: nonZero(Math.ceil(timeoutNanos / 1e6)),
    watchTimeoutMsMin: nonZero((flags.count('min-request-timeout') ?? 0) * 1000),
    http2StreamsMax: nonZero(flags.count('http2-max-streams-per-connection')),
  });
}

function ipAddress(flags: GoFlags, name: string): string | undefined {
  const text = flags.text(name);
  if (text === undefined || isIP(text) !== 0) return text;
  throw new CommandError(`--${name} must be an IP address, got ${text}.`);
}

function required(flags: GoFlags, name: string): readonly string[] {
  if (flags.text(name) === undefined) throw new CommandError(`--${name} is required.`);
  return flags.all(name);
}

/** In Go, zero selects the default. */
function nonZero(value: number | undefined): number | undefined {
  return value === 0 ? undefined : value;
}

type Defined<T> = { [Name in keyof T]?: Exclude<T[Name], undefined> };

function defined<T extends object>(fields: T): Defined<T> {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Defined<T>;
}
