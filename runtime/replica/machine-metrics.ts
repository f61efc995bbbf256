/**
 * The default port on which a machine's replica serves its metrics and health checks. It uses the
 * API's CA, because any certificate of the store's would let Prometheus read the data too.
 */
import { describeFailure } from '../../base/failure';
import { formatAddress, type TlsIdentity } from '../../base/node';
import type { Logger } from '../../base/ports/logger';
import { requireClusterFile, type DataPaths } from '../../setup/data-dir/data-directory';
import { hostOf } from '../../setup/machines/plan';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { pkiPaths } from '../../setup/pki/pki';
import type { StartListener } from './member-network';

interface MachineMetricsOptions {
  readonly bundle: DataPaths;
  /** Where the replica itself listens. The metrics are on the same host. */
  readonly listenAddress: string;
  readonly certificates: CertificateLoader;
  readonly logger: Logger;
}

/** Opens the bundle's port, if it has one. A failure is logged: the store can serve without it. */
export async function serveMachineMetrics(
  { bundle, listenAddress, certificates, logger }: MachineMetricsOptions,
  start: StartListener,
): Promise<void> {
  const { members, bundleOf } = requireClusterFile(bundle);
  const port = members.find(({ name }) => name === bundleOf)?.metricsPort;
  if (port === undefined) return;
  const address = formatAddress({ host: hostOf(listenAddress), port });
  const { apiServer, apiAuthority } = pkiPaths(bundle.pki);
  const files = { ...apiServer, authority: apiAuthority.certificate };
  try {
    let replace: (renewed: TlsIdentity) => void = () => undefined;
    let identity: TlsIdentity = certificates.load({ files, usages: ['server'] }, (renewed) => {
      identity = renewed;
      replace(renewed);
    });
    const first = identity;
    const listener = await start(address, { identity });
    replace = (renewed) => listener.replaceIdentity(renewed);
    if (identity !== first) replace(identity);
  } catch (error) {
    logger.error('cannot serve metrics', { address, error: describeFailure(error) });
  }
}
