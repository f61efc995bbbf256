/** Client certificates from the CAs of a data directory. */
import { RealClock, type CertifiedKey } from '../../../base/node';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { issueUserCertificate } from '../../../setup/pki/memory-credentials';
import { pkiPaths, readPem, type CertificatePaths } from '../../../setup/pki/pki';
import type { TlsCredentials } from '../../client/api-access';
import type { UserOptions } from '../../options';

/** The administrator of the Kubernetes API. */
export function readAdmin(dataDir: string): TlsCredentials {
  const { apiAuthority, admin } = pkiPaths(dataPaths(dataDir).pki);
  const { certificate: cert, key } = readPair(admin);
  return { ca: readPem(apiAuthority.certificate), cert, key };
}

/** A user of the Kubernetes API. */
export function issueApiUser(dataDir: string, user: UserOptions): Promise<TlsCredentials> {
  return issue(pkiPaths(dataPaths(dataDir).pki).apiAuthority, user);
}

/** A client of the store. */
export function issueStoreClient(
  dataDir: string,
  name: string,
  dnsNames: readonly string[],
): Promise<TlsCredentials> {
  return issue(pkiPaths(dataPaths(dataDir).pki).storeAuthority, { name }, dnsNames);
}

async function issue(
  authority: CertificatePaths,
  { name, groups = [] }: UserOptions,
  dnsNames?: readonly string[],
): Promise<TlsCredentials> {
  const ca = readPair(authority);
  const issued = await issueUserCertificate(
    ca,
    { name, groups },
    new RealClock().wallMs(),
    dnsNames,
  );
  return { ca: ca.certificate, cert: issued.certificate, key: issued.key };
}

function readPair({ certificate, key }: CertificatePaths): CertifiedKey {
  return { certificate: readPem(certificate), key: readPem(key) };
}
