/** The kubeconfig of a supervised cluster's administrator. */
import { writeKubeconfig } from '../data-dir/kubeconfig';
import { pkiPaths, readPem } from '../pki/pki';
import { apiUrl } from './options';

interface ClusterAccess {
  readonly pkiDirectory: string;
  /** The port in front of several API servers. */
  readonly frontAddress: string | undefined;
  readonly apiServers: readonly { readonly name: string; readonly address: string }[];
}

/** The context `keelson` is the front port, or else the only API server. */
export function writeAdminKubeconfig(path: string, access: ClusterAccess): void {
  const { pkiDirectory, frontAddress, apiServers } = access;
  const pki = pkiPaths(pkiDirectory);
  const servers = apiServers.map(({ name, address }) => ({
    name: frontAddress === undefined ? 'keelson' : `keelson-${name}`,
    server: apiUrl(address),
  }));
  writeKubeconfig(path, {
    authority: readPem(pki.apiAuthority.certificate),
    certificate: readPem(pki.admin.certificate),
    key: readPem(pki.admin.key),
    contexts: [
      ...(frontAddress === undefined ? [] : [{ name: 'keelson', server: apiUrl(frontAddress) }]),
      ...servers,
    ],
  });
}
