/** The service account keys of an API server, from flags or its data directory, kept up to date. */
import { bearerToken, ServiceAccountTokens } from '../../apiserver/auth';
import type { OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { dataPaths } from '../../setup/data-dir/data-directory';
import type { StoreOptions } from '../../setup/settings/options';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { pkiPaths } from '../../setup/pki/pki';
import type { SERVICE_ACCOUNT_SETTINGS } from '../../setup/settings/settings';
import type { ServedApi } from './serve-api';

/** The flags that name the files of the service account keys. */
export type ServiceAccountOptions = StoreOptions & OptionsOf<typeof SERVICE_ACCOUNT_SETTINGS>;

/** The tokens, and a way to end a listener's requests when the key of their token is removed. */
export interface LoadedTokens {
  readonly tokens: ServiceAccountTokens;
  attach(listener: ServedApi['http']): void;
}

/** The signing key, and each file of accepted keys under its position. */
type KeyFiles = Readonly<{ key: string } & Record<`${number}`, string>>;

/** Loads and validates the files. */
export function loadServiceAccountKeys(
  options: ServiceAccountOptions,
  loader: CertificateLoader,
): LoadedTokens {
  const files = keyFilesOf(options);
  const parsing = <T>(parse: () => T): T => {
    try {
      return parse();
    } catch (error) {
      const names = Object.values(files).join(', ');
      const why = (error as Error).message;
      throw new CommandError(`Invalid service account keys in ${names}: ${why}`);
    }
  };
  let listener: ServedApi['http'] | undefined;
  const pem = loader.load({ files, usages: [] }, (next) => {
    const isRevoked = parsing(() => tokens.replaceKeys(keysOf(next)));
    listener?.abortTokenRequests((request) => isRevoked(bearerToken(request) ?? ''));
  });
  const issuer = options.serviceAccountIssuer;
  const tokens: ServiceAccountTokens = parsing(
    () => new ServiceAccountTokens({ issuer, ...keysOf(pem) }),
  );
  return { tokens, attach: (started) => (listener = started) };
}

function keyFilesOf(options: ServiceAccountOptions): KeyFiles {
  const { serviceAccountKeyFile = [], serviceAccountSigningKeyFile: signing } = options;
  if (options.endpoints !== undefined && signing === undefined) {
    throw new CommandError('--endpoints requires --service-account-signing-key-file.');
  }
  const own = pkiPaths(dataPaths(options.dataDir).pki).serviceAccounts;
  const accepted = [...(signing === undefined ? [own.publicKeys] : []), ...serviceAccountKeyFile];
  return { key: signing ?? own.signingKey, ...Object.fromEntries(accepted.entries()) };
}

function keysOf({ key, ...accepted }: KeyFiles): { signingKey: string; acceptedKeys: string[] } {
  return { signingKey: key, acceptedKeys: Object.values(accepted) };
}
