/** The front-proxy certificate that both API servers present to a suite's server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFrontProxyPki, type FrontProxyPki } from '../../../../setup/pki/memory-credentials';

let created: Promise<FrontProxyPki> | undefined;

/** The front proxy's certificates, created once per process. */
export function frontProxyPki(): Promise<FrontProxyPki> {
  return (created ??= createFrontProxyPki(Date.now()));
}

/** Writes the certificate and its key, and returns the flags of kube-apiserver that name them. */
export async function writeFrontProxy(directory: string): Promise<readonly string[]> {
  const { certificate = '', key = '' } = (await (await frontProxyPki()).clientCertificate()) ?? {};
  const file = join(directory, 'front-proxy.pem');
  writeFileSync(file, certificate + key);
  return [`--proxy-client-cert-file=${file}`, `--proxy-client-key-file=${file}`];
}
