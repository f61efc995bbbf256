/** Chooses the address of a test's webhook server, and issues its certificate. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { formatAddress, type CertifiedKey } from '../../base/node';
import { issueServingCertificate } from '../../setup/pki/memory-credentials';
import type { KeelsonOptions } from '../options';
import type { ServerInfo } from './protocol';

/** Undefined if the option is off. */
export async function webhookServing(
  option: KeelsonOptions['webhooks'],
  ca: CertifiedKey,
  nowMs: number,
): Promise<ServerInfo['webhooks']> {
  if (option === undefined || option === false) return undefined;
  const { host = '127.0.0.1', port: wanted = 0 } = option === true ? {} : option;
  const port = wanted === 0 ? await freePort(host) : wanted;
  const pair = await issueServingCertificate(ca, [host], nowMs);
  return {
    host,
    port,
    url: `https://${formatAddress({ host, port })}`,
    cert: pair.certificate,
    key: pair.key,
    caBundle: Buffer.from(ca.certificate).toString('base64'),
  };
}

/** A port that nothing listens on now. */
export async function freePort(host: string): Promise<number> {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
