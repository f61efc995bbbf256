/** A client of the etcd that flags name. */
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { CommandError } from '../../base/failure';
import { http2Client, type Http2ClientTls } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import { EtcdKv } from '../../store/etcd/client';
import { readPem } from '../pki/pki';
import type { EtcdServers } from './servers';

export { EtcdCompactor } from '../../store/etcd/client';

/** Makes a client; certificates are read again with each connection, so they may be renewed. */
export function openEtcd(
  servers: EtcdServers,
  parts: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
): EtcdKv {
  checkTls(servers);
  return new EtcdKv({
    ...parts,
    http2: http2Client(() => readTls(servers)),
    endpoints: servers.etcdServers,
    // A bug: it ends the process like any other.
    fail: (error) => {
      throw error;
    },
  });
}

function readTls({ etcdCafile, etcdCertfile, etcdKeyfile }: EtcdServers): Http2ClientTls {
  return {
    ...(etcdCafile === undefined ? {} : { authority: readPem(etcdCafile) }),
    ...(etcdCertfile === undefined ? {} : { certificate: readPem(etcdCertfile) }),
    ...(etcdKeyfile === undefined ? {} : { key: readPem(etcdKeyfile) }),
  };
}

/** Else a wrong file would only be seen as an etcd that cannot be reached. */
function checkTls(servers: EtcdServers): void {
  const { authority, certificate, key } = readTls(servers);
  const check = (name: string, use: () => unknown): void => {
    try {
      use();
    } catch (error) {
      throw new CommandError(`Invalid ${name}: ${(error as Error).message}`);
    }
  };
  if (authority !== undefined) {
    // A secure context would take any text for authorities, and trust none.
    check(`--etcd-cafile ${servers.etcdCafile}`, () => new X509Certificate(authority));
  }
  check(`--etcd-certfile ${servers.etcdCertfile} or its key`, () =>
    createSecureContext({ cert: certificate, key }),
  );
}
