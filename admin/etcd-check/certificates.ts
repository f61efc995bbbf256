/** Checks a member's certificates before a move, and those that its running peers show. */
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { checkAlternativeNames } from '../../base/node/certificates/alternative-names';
import type { Clock } from '../../base/ports/clock';
import { loadOnce } from '../../setup/pki/certificate-reloader';
import { RevocationFile } from '../../setup/pki/revocation-file';
import { readTlsFiles, validateTls } from '../../setup/pki/tls-files';
import { checkPeerSource, ReloadedTls, tlsSourcesOf } from '../../runtime/replica/port-tls';
import type { PeerPorts, PortTls } from '../../runtime/replica/ports';
import type { Finding } from './finding';

const HANDSHAKE_TIMEOUT_MS = 5_000;

/** One side's files, against the `urls` at which others reach this member. */
export function* checkOwnCertificate(
  side: 'peer' | 'client',
  tls: PortTls | undefined,
  urls: readonly string[],
  nowMs: number,
): Generator<Finding> {
  if (tls === undefined || tls.selfSignedDays !== undefined) return;
  // A member does not start with an unusable list.
  if (tls.crl !== undefined) new RevocationFile(tls.crl);
  const names = [...new Set(urls.filter(isSecure).map(hostOf))];
  const problems = tlsSourcesOf(side, tls).flatMap((source, index) =>
    validateTls(index === 0 ? { ...source, names } : source, readTlsFiles(source.files), nowMs),
  );
  // Each client decides what it accepts, and will decide as it does for etcd.
  for (const text of problems) yield { level: side === 'peer' ? 'fail' : 'warn', text };
  if (problems.length > 0) return;
  yield {
    level: 'ok',
    text: `${tls.cert} is valid${names.length > 0 ? ` for ${names.join(', ')}` : ''}`,
  };
}

/** Makes a TLS handshake with each of `urls`, as this member would, and sends no request. */
export async function* checkPeerCertificates(
  ports: PeerPorts,
  urls: readonly string[],
  clock: Clock,
): AsyncGenerator<Finding> {
  const { tls } = ports;
  if (tls === undefined && urls.some(isSecure)) {
    const text = 'Peers use TLS, but this member has no usable peer certificate settings';
    yield { level: 'warn', text };
  }
  if (tls === undefined || tls.selfSignedDays !== undefined) return;
  const { dialIdentity, rules } = new ReloadedTls(
    'peer',
    tls,
    { certificates: loadOnce, clock },
    {},
  );
  const { authority: ca, certificate: cert, key } = dialIdentity;
  for (const url of urls.filter(isSecure)) {
    const host = hostOf(url);
    const port = Number(new URL(url).port || 443);
    const name = isIP(host) === 0 && { servername: host };
    const { ciphers, minVersion } = rules;
    // The verdict is in `authorized`, which tells a bad certificate from a peer that is down.
    const socket = connect({
      host,
      port,
      ...name,
      ca,
      cert,
      key,
      ciphers,
      minVersion,
      rejectUnauthorized: false,
      checkServerIdentity: checkAlternativeNames,
    }).on('error', () => undefined);
    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS) });
    } catch (error) {
      socket.destroy();
      const { name: kind, message } = error as Error;
      const reason = kind === 'AbortError' ? 'no response' : message.trim();
      yield { level: 'warn', text: `The certificate of ${url} is not checked: ${reason}` };
      continue;
    }
    const problem = await problemOf(socket, ports, rules).finally(() => socket.destroy());
    yield problem === undefined
      ? { level: 'ok', text: `${url} shows a valid certificate` }
      : { level: 'fail', text: `This member would reject ${url}: ${problem}` };
  }
}

async function problemOf(
  socket: TLSSocket,
  { tls, skipClientSanVerification }: PeerPorts,
  rules: ReloadedTls['rules'],
): Promise<string | undefined> {
  if (!socket.authorized) return String(socket.authorizationError);
  // Otherwise the peer shows another certificate when it connects, or none.
  if (tls?.dialWith !== undefined || (tls?.ca === undefined && tls?.clientCertAuth !== true))
    return undefined;
  const leaf = socket.getPeerX509Certificate() as X509Certificate;
  const issuers: X509Certificate[] = [];
  for (
    let at = leaf.issuerCertificate;
    at !== undefined && issuers.length < 8;
    at = at.issuerCertificate
  )
    issuers.push(at);
  const problem = rules.checkCertificate?.(leaf, issuers);
  if (problem !== undefined || skipClientSanVerification === true) return problem;
  return checkPeerSource(leaf, socket.remoteAddress ?? '');
}

function isSecure(url: string): boolean {
  return url.startsWith('https:');
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|]$/g, '');
}
