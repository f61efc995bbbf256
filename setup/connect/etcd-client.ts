/** A client of the etcd that flags name. */
import { http2Client, type Http2ClientTls } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import { EtcdKv } from '../../store/etcd/client';
import { loadOnce, type CertificateLoader } from '../pki/certificate-reloader';
import type { EtcdServers } from '../settings/etcd-servers';

export { EtcdCompactor } from '../../store/etcd/client';

/** Makes a client, which reconnects when its certificate changes or its server's CA is removed. */
export function openEtcd(
  servers: EtcdServers,
  parts: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
  certificates: CertificateLoader = loadOnce,
): EtcdKv {
  let tls: Http2ClientTls = certificates.load(
    { files: tlsFiles(servers), usages: ['client'] },
    (renewed) => {
      tls = renewed;
      http2.retireStale();
    },
  );
  const http2 = http2Client(() => tls);
  return new EtcdKv({
    ...parts,
    http2,
    endpoints: servers.etcdServers,
    // A bug: it ends the process like any other.
    fail: (error) => {
      throw error;
    },
  });
}

function tlsFiles({ etcdCafile, etcdCertfile, etcdKeyfile }: EtcdServers): Http2ClientTls {
  return {
    ...(etcdCafile === undefined ? {} : { authority: etcdCafile }),
    ...(etcdCertfile === undefined ? {} : { certificate: etcdCertfile }),
    ...(etcdKeyfile === undefined ? {} : { key: etcdKeyfile }),
  };
}
