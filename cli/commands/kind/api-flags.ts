/** Applies the flags that a kind configuration gives kube-apiserver. */
import { KUBEADM_PKI } from '../../../testing/kind/api-files';
import type { ClusterPlan } from '../../../testing/kind/plan';
import { similarFlag, typeOfFlag } from '../../flags/go/flag-table';
import { GoFlags } from '../../flags/go/go-flags';
import { commaList } from '../../flags/parsers';
import { accessOf, limitsOf, SETTING_FLAGS, settingsOf } from '../envtest/apiserver-options';
import { APISERVER_FLAGS } from '../envtest/flags/apiserver-flags';

type Warn = (message: string) => void;

/** Values that kubeadm passes anyway, and that keelson has its own counterpart of. */
const OF_KUBEADM: Readonly<Record<string, string>> = {
  'client-ca-file': `${KUBEADM_PKI}/ca.crt`,
  'proxy-client-cert-file': `${KUBEADM_PKI}/front-proxy-client.crt`,
  'proxy-client-key-file': `${KUBEADM_PKI}/front-proxy-client.key`,
  'requestheader-allowed-names': 'front-proxy-client',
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
    if (value === '' || value === OF_KUBEADM[name]) continue;
    flags.add(name, value);
    if (!SETTING_FLAGS.includes(name) && !APPLIED.includes(name)) checkLacked(name, flags, warn);
  }
  checkRuntimeConfig(flags, warn);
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

function checkLacked(name: string, flags: GoFlags, warn: Warn): void {
  const value = flags.text(name) ?? '';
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
  for (const term of commaList(flags.all('runtime-config').join())) {
    const isOff = /=\s*(false|f|0)$/i.test(term);
    const isStable = !/^api\/(alpha|beta)\b|\/v\d+(alpha|beta)/.test(term);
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
