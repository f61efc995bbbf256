/** The front-proxy identity of an API server: from kube-apiserver's flags, or the cluster's own. */
import { existsSync } from 'node:fs';
import type { FrontProxy } from '../../apiserver/aggregation';
import type { RequestHeaderConfig } from '../../apiserver/auth';
import type { OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import type { FrontProxyPki } from '../../setup/pki/memory-credentials';
import type { PkiPaths } from '../../setup/pki/pki';
import { FRONT_PROXY_PROFILE } from '../../setup/pki/profiles';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import type { FRONT_PROXY_SETTINGS } from '../../setup/settings/settings';

/** Named after kube-apiserver's flags. */
export type FrontProxyOptions = OptionsOf<typeof FRONT_PROXY_SETTINGS>;

const OWN_NAME = { requestheaderAllowedNames: [FRONT_PROXY_PROFILE.commonName] };

/** Defaults for `options` from a data directory. One made by 0.1.0 has no such files. */
export function frontProxyDefaults(options: FrontProxyOptions, pki: PkiPaths): FrontProxyOptions {
  if (hasFiles(options) || !existsSync(pki.frontProxyClient.certificate)) return {};
  return {
    proxyClientCertFile: pki.frontProxyClient.certificate,
    proxyClientKeyFile: pki.frontProxyClient.key,
    requestheaderClientCaFile: pki.frontProxyAuthority.certificate,
    ...OWN_NAME,
  };
}

/** Uses the files in `options` if there are any, and `generated` otherwise. */
export function openFrontProxy(
  options: FrontProxyOptions,
  generated: FrontProxyPki | undefined,
  loader: CertificateLoader,
): FrontProxy {
  if (generated !== undefined && !hasFiles(options)) {
    const { ca, clientCertificate } = generated;
    return { clientCertificate, requestHeader: requestHeaderOf({ ...OWN_NAME, ...options }, ca) };
  }
  const clientCertificate = loadClientCertificate(options, loader);
  const authority = options.requestheaderClientCaFile;
  if (authority === undefined) return { clientCertificate };
  const pem = loader.load({ files: { authority }, usages: [] }, (renewed) => {
    proxy.requestHeader = requestHeaderOf(options, renewed.authority);
  });
  const requestHeader: RequestHeaderConfig = requestHeaderOf(options, pem.authority);
  const proxy = { clientCertificate, requestHeader };
  return proxy;
}

function hasFiles(options: FrontProxyOptions): boolean {
  const { proxyClientCertFile, proxyClientKeyFile, requestheaderClientCaFile } = options;
  return (proxyClientCertFile ?? proxyClientKeyFile ?? requestheaderClientCaFile) !== undefined;
}

function loadClientCertificate(
  { proxyClientCertFile: certificate, proxyClientKeyFile: key }: FrontProxyOptions,
  loader: CertificateLoader,
): FrontProxy['clientCertificate'] {
  if (certificate === undefined && key === undefined) return () => Promise.resolve(undefined);
  if (certificate === undefined || key === undefined) {
    throw new CommandError(
      '--proxy-client-cert-file and --proxy-client-key-file must be set together.',
    );
  }
  let pair = loader.load({ files: { certificate, key }, usages: ['client'] }, (renewed) => {
    pair = renewed;
  });
  return () => Promise.resolve(pair);
}

function requestHeaderOf(options: FrontProxyOptions, clientCa: string): RequestHeaderConfig {
  return {
    clientCa,
    allowedNames: options.requestheaderAllowedNames ?? [],
    usernameHeaders: options.requestheaderUsernameHeaders ?? ['X-Remote-User'],
    uidHeaders: options.requestheaderUidHeaders ?? ['X-Remote-Uid'],
    groupHeaders: options.requestheaderGroupHeaders ?? ['X-Remote-Group'],
    extraHeaderPrefixes: options.requestheaderExtraHeadersPrefix ?? ['X-Remote-Extra-'],
  };
}
