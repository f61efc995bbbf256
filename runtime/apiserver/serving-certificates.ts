/** The serving certificate and client CA of an API server, from flags or its data directory. */
import type { OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { parseAddress, type TlsIdentity } from '../../base/node';
import { dataPaths } from '../../setup/data-dir/data-directory';
import type { StoreOptions } from '../../setup/settings/options';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { pkiPaths } from '../../setup/pki/pki';
import type { TLS_SETTINGS } from '../../setup/settings/settings';
import type { ServeApiOptions, ServedApi, ServingCertificates } from './serve-api';

/** The flags that name the files of the certificates. */
export type ServingOptions = StoreOptions &
  OptionsOf<typeof TLS_SETTINGS> &
  Pick<ServeApiOptions, 'advertise'>;

/** Certificates to start with, and a way to keep a listener up to date. */
export interface LoadedServing {
  readonly initial: ServingCertificates;
  attach(listener: ServedApi['http']): void;
  /** The CAs as last loaded. */
  authorities(): { readonly clients: string; readonly serving?: string };
}

/** Loads and validates the files. */
export function loadServing(options: ServingOptions, loader: CertificateLoader): LoadedServing {
  const { tlsCert, tlsKey, clientCa, advertise = '' } = options;
  if (options.endpoints !== undefined && (tlsCert === undefined || tlsKey === undefined)) {
    throw new CommandError('--endpoints requires --tls-cert, --tls-key and --client-ca.');
  }
  const pki = pkiPaths(dataPaths(options.dataDir).pki);
  const host = parseAddress(advertise)?.host;
  let listener: ServedApi['http'] | undefined;
  let renewed: ServingCertificates | undefined;
  const pem = loader.load(
    {
      files: {
        certificate: tlsCert ?? pki.apiServer.certificate,
        key: tlsKey ?? pki.apiServer.key,
        authority: clientCa ?? pki.apiAuthority.certificate,
      },
      names: host === undefined ? [] : [host],
      usages: ['server'],
      hasSharedCa: tlsCert === undefined && clientCa === undefined,
    },
    (next) => {
      renewed = servingOf(next);
      listener?.renew(renewed);
    },
  );
  // The CA of a certificate that the user supplied is known only from --root-ca-file.
  let rootCa: string | undefined = loadRootCa(options, loader, (next) => (rootCa = next));
  const authorities: LoadedServing['authorities'] = () => {
    const clients = renewed?.clientCa ?? pem.authority;
    const serving = rootCa ?? (tlsCert === undefined ? clients : undefined);
    return { clients, ...(serving !== undefined && { serving }) };
  };
  const servingCa = authorities().serving;
  return {
    initial: { ...servingOf(pem), ...(servingCa !== undefined && { servingCa }) },
    authorities,
    attach: (started) => {
      listener = started;
      if (renewed !== undefined) listener.renew(renewed);
    },
  };
}

function servingOf({ certificate, key, authority }: TlsIdentity): ServingCertificates {
  return { certificate, key, clientCa: authority };
}

function loadRootCa(
  { rootCaFile }: ServingOptions,
  loader: CertificateLoader,
  onReload: (pem: string) => void,
): string | undefined {
  if (rootCaFile === undefined) return undefined;
  const source = { files: { authority: rootCaFile }, usages: [] };
  return loader.load(source, ({ authority }) => onReload(authority)).authority;
}
