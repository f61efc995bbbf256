/** What a client's certificate stands for while authentication is enabled. */
import { BY_COMMON_NAME, type CertificateRule } from '../../store/wire';
import { clientNameOf, STORE_CLIENT } from '../../setup/pki/pki';
import type { PortTls } from './ports';

/** The CA of a shared port is the cluster's own, so the reserved common name suffices. */
export const SHARED_PORT_RULE: CertificateRule = (names) =>
  names.commonName === STORE_CLIENT ? 'trusted' : BY_COMMON_NAME(names);

/**
 * The CA of a client port may serve other clusters and programs, so the reserved certificate must
 * also name this cluster. As in etcd, other certificates are users only with `clientCertAuth`.
 */
export function clientPortRule(clusterId: string, tls: PortTls | undefined): CertificateRule {
  return (names) => {
    const isOwn = names.dnsNames.includes(clientNameOf(clusterId));
    if (isOwn && names.commonName === STORE_CLIENT) return 'trusted';
    return tls?.clientCertAuth === true ? BY_COMMON_NAME(names) : undefined;
  };
}
