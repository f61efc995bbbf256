/** The kubeconfig of a supervised cluster's administrator. */
import { coalesced } from '../base/async/coalesced';
import { renewKubeconfig, writeKubeconfig } from '../setup/data-dir/kubeconfig';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { apiUrl } from '../setup/settings/cluster-options';

/** Where a cluster's certificates and API servers are. */
export interface ClusterAccess {
  readonly pkiDirectory: string;
  /** The port in front of several API servers. */
  readonly frontAddress: string | undefined;
  readonly apiServers: readonly { readonly name: string; readonly address: string }[];
}

/**
 * Writes the file, and returns a function that writes it again. That runs in the background,
 * because the user may have chosen a volume that hangs.
 */
export function writeAdminKubeconfig(
  path: string,
  access: () => ClusterAccess,
  log: (line: string) => void,
): () => void {
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the cluster is ready
  writeKubeconfig(path, optionsOf(access()));
  const renew = coalesced(async () => {
    try {
      await renewKubeconfig(path, optionsOf(access()));
    } catch (error) {
      log(`certificate renewal failed: ${String(error)}`);
    }
  });
  return () => void renew();
}

/** The context `keelson` is the front port, or else the only API server. */
function optionsOf(access: ClusterAccess): Parameters<typeof renewKubeconfig>[1] {
  const { pkiDirectory, frontAddress, apiServers } = access;
  const pki = pkiPaths(pkiDirectory);
  const servers = apiServers.map(({ name, address }) => ({
    name: frontAddress === undefined ? 'keelson' : `keelson-${name}`,
    server: apiUrl(address),
  }));
  return {
    /* eslint-disable keelson/no-blocking-file-call -- in the supervisor's own directory */
    authority: readPem(pki.apiAuthority.certificate),
    certificate: readPem(pki.admin.certificate),
    key: readPem(pki.admin.key),
    /* eslint-enable keelson/no-blocking-file-call */
    contexts: [
      ...(frontAddress === undefined ? [] : [{ name: 'keelson', server: apiUrl(frontAddress) }]),
      ...servers,
    ],
  };
}
