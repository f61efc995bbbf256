/** Applies the flags that a kind configuration gives kube-apiserver. */
import type { ClusterPlan } from '../../../testing/kind/plan';
import { KUBEADM_PKI } from '../../../testing/kind/plan-api';
import { similarFlag, typeOfFlag } from '../../flags/go/flag-table';
import { GoFlags } from '../../flags/go/go-flags';
import { commaList } from '../../flags/parsers';
import { accessOf, limitsOf, SETTING_FLAGS, settingsOf } from '../envtest/apiserver-options';
import { APISERVER_FLAGS } from '../envtest/flags/apiserver-flags';

type Warn = (message: string) => void;

const ALLOWED_NAMES = 'requestheader-allowed-names';
const PROXY_FILES = [
  'proxy-client-cert-file',
  'proxy-client-key-file',
  'requestheader-client-ca-file',
];

/** Values that kubeadm passes anyway, and that keelson has its own counterpart of. */
const OF_KUBEADM: Readonly<Record<string, string>> = {
  'client-ca-file': `${KUBEADM_PKI}/ca.crt`,
  'proxy-client-cert-file': `${KUBEADM_PKI}/front-proxy-client.crt`,
  'proxy-client-key-file': `${KUBEADM_PKI}/front-proxy-client.key`,
  'requestheader-client-ca-file': `${KUBEADM_PKI}/front-proxy-ca.crt`,
  'tls-cert-file': `${KUBEADM_PKI}/apiserver.crt`,
  'tls-private-key-file': `${KUBEADM_PKI}/apiserver.key`,
};

/** The flags that have an effect besides those of keelson's settings. */
const APPLIED = [
  'api-audiences',
  'http2-max-streams-per-connection',
  'max-mutating-requests-inflight',
  'max-requests-inflight',
  'min-request-timeout',
  'request-timeout',
  'runtime-config',
  'service-account-issuer',
  'service-account-key-file',
  'service-account-signing-key-file',
  'watch-cache',
];

/** The flags that keelson lacks and that decide whether a request succeeds, with a remedy. */
const DECISIVE: Readonly<Record<string, string>> = {
  'admission-control': 'Use enable-admission-plugins and disable-admission-plugins',
  'allow-privileged': 'Enforce the Pod Security Standard baseline instead',
  'authorization-config': 'Use authorization-mode and authorization-webhook-config-file',
  'authorization-policy-file': 'Use RBAC',
  'client-ca-file': 'Use token-auth-file, or certificates from a CertificateSigningRequest',
  'emulated-version': 'Pass the version to `keelson kind --kubernetes-version`',
  'min-compatibility-version': 'Remove it',
  'service-account-lookup': 'Remove it',
  'service-account-max-token-expiration': 'Remove it',
  'service-account-signing-endpoint': 'Use service-account-signing-key-file',
};

/** The plan with its flags as options. Throws for a lacking flag that decides about requests. */
export function withApiFlags(plan: ClusterPlan): ClusterPlan {
  const warnings = [...plan.warnings];
  const warn: Warn = (message) => void warnings.push(message);
  const flags = new GoFlags(APISERVER_FLAGS, []);
  for (const [spelling, value] of plan.apiFlags) {
    const name = spelling.replaceAll('_', '-');
    // An empty list of names allows all, which is not kubeadm's default.
    if ((value === '' && name !== ALLOWED_NAMES) || value === OF_KUBEADM[name]) continue;
    flags.add(name, value);
    if (!SETTING_FLAGS.includes(name) && !APPLIED.includes(name)) checkLacked(name, flags, warn);
  }
  checkRuntimeConfig(flags, warn);
  checkProxyFiles(flags);
  if (!flags.has('authorization-mode')) flags.add('authorization-mode', 'RBAC');
  const settings = settingsOf(flags);
  const signingKeyFile = flags.text('service-account-signing-key-file');
  const listed = (name: string): readonly string[] | undefined =>
    flags.has(name) ? flags.all(name) : undefined;
  const server = {
    ...settings,
    // kubeadm's defaults have the authorizer Node and NodeRestriction, which patches repeat. Both
    // apply only to real kubelets.
    ...accessOf(flags, () => undefined),
    enableAdmissionPlugins: (settings.enableAdmissionPlugins ?? []).filter(
      (name) => name !== 'NodeRestriction',
    ),
    requestheaderAllowedNames: listed(ALLOWED_NAMES) ?? ['front-proxy-client'],
    cache: flags.bool('watch-cache') ?? true,
    limits: limitsOf(flags),
    apiAudiences: listed('api-audiences'),
    serviceAccountIssuers: listed('service-account-issuer'),
    serviceAccountKeyFiles: listed('service-account-key-file'),
    serviceAccountSigningKeyFile: signingKeyFile,
    ...plan.server,
  };
  return { ...plan, server, warnings };
}

/** Throws for a part of the files: keelson's generated ones fit only each other. */
function checkProxyFiles(flags: GoFlags): void {
  const missing = PROXY_FILES.filter((name) => !flags.has(name));
  if (missing.length === 0 || missing.length === PROXY_FILES.length) return;
  throw new Error(
    `the API server's front proxy also needs your own ${missing.join(' and ')}, because ` +
      "keelson's generated files fit only each other. Set all three files, or none.",
  );
}

function checkLacked(name: string, flags: GoFlags, warn: Warn): void {
  const value = flags.text(name) ?? '';
  if (name === 'encryption-provider-config-automatic-reload') {
    if (value === 'true') warn(`the API server's flag ${name} has no effect: files are read once`);
    return;
  }
  if (APISERVER_FLAGS.equivalents[name]?.includes(value) === true) return;
  if (Object.hasOwn(DECISIVE, name)) throw unsupported(`${name}=${value}`, DECISIVE[name]);
  const meant =
    typeOfFlag(APISERVER_FLAGS, name) === undefined
      ? similarFlag(APISERVER_FLAGS, name)
      : undefined;
  if (meant !== undefined)
    throw new Error(`the API server has no flag "${name}". Did you mean "${meant}"?`);
  warn(`the API server's flag ${name} has no effect`);
}

/** keelson serves the stable APIs, and no others. */
function checkRuntimeConfig(flags: GoFlags, warn: Warn): void {
  const given = commaList(flags.all('runtime-config').join());
  // Of two terms for one API the later counts, and api/ga overrides api/all in any order.
  const terms = new Map(given.map((term) => [term.replace(/\s*=.*/, ''), term]));
  const keepsStable = /=\s*true$/.test(terms.get('api/ga') ?? '');
  for (const [api, term] of terms) {
    const isOff = /=\s*(false|f|0)$/i.test(term);
    const isStable = !/^api\/(alpha|beta)\b|\/v\d+(alpha|beta)/.test(term);
    if (isOff && api === 'api/all' && keepsStable) continue;
    if (isOff && isStable) throw unsupported(`runtime-config=${term}`, 'Remove it');
    if (!isOff && (!isStable || term.startsWith('api/all')))
      warn(`runtime-config=${term} has no effect: it adds no API`);
  }
}

function unsupported(flag: string, remedy = ''): Error {
  return new Error(
    `keelson does not support the API server's flag ${flag}, which decides whether requests ` +
      `succeed. ${remedy}.`,
  );
}
