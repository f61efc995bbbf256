/** Finds or generates TLS certificates the way kube-apiserver does. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { createAuthority, parseAddress, type HostPort } from '../../base/node';
import type { ServingCertificates } from '../../runtime/apiserver/serve-api';
import { createMemoryPki } from '../../setup/pki/memory-credentials';
import { loadOnce } from '../../setup/pki/certificate-reloader';
import type { TlsSet } from '../../setup/pki/tls-files';

/** Named after kube-apiserver's flags. */
export interface ServingOptions {
  readonly listen: string;
  /** Added to a generated certificate. */
  readonly advertiseAddress?: string;
  readonly certDir: string;
  readonly tlsCertFile?: string;
  readonly tlsPrivateKeyFile?: string;
  readonly clientCaFile?: string;
}

/** Uses the named pair, or else the one in `certDir`, which is generated if it is missing. */
export async function loadServing(
  options: ServingOptions,
  nowMs: number,
): Promise<ServingCertificates> {
  const { certDir, tlsCertFile, tlsPrivateKeyFile } = options;
  if ((tlsCertFile === undefined) !== (tlsPrivateKeyFile === undefined)) {
    throw new CommandError('--tls-cert-file and --tls-private-key-file must be set together.');
  }
  const certFile = tlsCertFile ?? join(certDir, 'apiserver.crt');
  const keyFile = tlsPrivateKeyFile ?? join(certDir, 'apiserver.key');
  if (tlsCertFile === undefined && !existsSync(certFile) && !existsSync(keyFile)) {
    const { host } = parseAddress(options.listen) as HostPort;
    const { ca, serving } = await createMemoryPki([host, options.advertiseAddress ?? host], nowMs);
    mkdirSync(certDir, { recursive: true });
    writeFileSync(keyFile, serving.key, { mode: 0o600 });
    // Clients use this file as their CA bundle.
    writeFileSync(certFile, serving.certificate + ca.certificate);
  }
  return {
    ...read({ certificate: certFile, key: keyFile }),
    clientCa: await clientCa(options, nowMs),
  };
}

function read<Files extends TlsSet>(files: Files): Files {
  return loadOnce.load({ files, usages: [] }, () => undefined);
}

async function clientCa({ clientCaFile }: ServingOptions, nowMs: number): Promise<string> {
  if (clientCaFile !== undefined) return read({ authority: clientCaFile }).authority;
  // Without a CA, Node.js would trust the public roots. This one's key is discarded.
  const unused = await createAuthority({ commonName: 'no client CA', validDays: 365, nowMs });
  return unused.certificate;
}
