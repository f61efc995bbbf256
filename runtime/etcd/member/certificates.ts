/** Creates a member's self-signed certificates, and checks its others before a move. */
import { existsSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { certificateIssuer } from '../../../base/node';
import { makePrivateDirectory, writePrivateFile } from '../../../setup/data-dir/data-directory';
import { readTlsFiles, USAGE_OIDS, validateTls } from '../../../setup/pki/tls-files';
import { tlsSourcesOf } from '../../replica/port-tls';
import {
  servedPeerTls,
  type ClientPorts,
  type PortTls,
  type ReplicaPorts,
} from '../../replica/ports';
import { etcdPaths, type BootstrapFlags } from '../../../setup/data-dir/etcd/identity';

const ORGANIZATION = '2.5.4.10';

/**
 * Call this before `prepareCertificates`. The result removes the pairs that it signs itself, for a
 * start that fails before any client has seen them: they may name a wrong address.
 */
export function prepareCertificateUndo({ client, peer }: ReplicaPorts): () => void {
  const files = [client.tls, peer.tls]
    .map((tls) => (tls?.selfSignedDays === undefined ? [] : [tls.cert, tls.key]))
    .filter((pair) => !pair.some(existsSync));
  return () => files.flat().forEach((path) => rmSync(path, { force: true }));
}

/** Call this before the files are loaded. Throws a `CommandError`. */
export async function prepareCertificates(
  flags: BootstrapFlags,
  { client, peer }: ReplicaPorts,
  nowMs: number,
): Promise<void> {
  for (const side of [client, peer]) await maybeSelfSign(side, nowMs);
  const { dataDir, directory } = etcdPaths(flags);
  // Other starts only warn, and a lone member needs no peer certificate.
  const names = new Set(flags.initialCluster?.match(/[^,=\s]+(?==)/g));
  const isTrial = existsSync(join(dataDir, 'member')) && !existsSync(directory);
  const tls = servedPeerTls(peer);
  if (isTrial && names.size > 1 && tls !== undefined) rejectUnusable(tls, nowMs);
}

/** Keeps existing files, also etcd's: clients may have pinned them. */
async function maybeSelfSign(ports: ClientPorts, nowMs: number): Promise<void> {
  const { tls, listenUrls, advertiseUrls = [] } = ports;
  if (tls?.selfSignedDays === undefined || [tls.cert, tls.key].every(existsSync)) return;
  // Clients verify a Unix socket by its file name.
  const urls = [...listenUrls, ...advertiseUrls].map((url) => url.replace(/^unix.*\//, ''));
  const hosts = [...new Set(urls.map((url) => url.replace(/^.*\/\/\[?|]?:\d+$/g, '')))];
  if (hosts.includes('127.0.0.1') && !hosts.includes('localhost')) hosts.push('localhost');
  const spec = {
    subject: [{ type: ORGANIZATION, text: 'keelson' }],
    dnsNames: hosts.filter((host) => isIP(host) === 0),
    ipAddresses: hosts.filter((host) => isIP(host) !== 0),
    uris: [],
    emailAddresses: [],
    purposes: [USAGE_OIDS.server],
    isCa: false,
    key: { algorithm: 'ECDSA', size: 256, isPkcs8: false },
    validDays: tls.selfSignedDays,
    nowMs,
  } as const;
  const { certificate, key } = await certificateIssuer.issue(spec, undefined);
  makePrivateDirectory(dirname(tls.cert));
  // A missing file goes last, so that a crash cannot leave a complete pair that does not match.
  const files = Object.entries({ [tls.key]: key, [tls.cert]: certificate });
  if (existsSync(tls.cert)) files.reverse();
  for (const [path, text] of files) writePrivateFile(path, text);
}

function rejectUnusable(tls: PortTls, nowMs: number): void {
  if (tls.selfSignedDays !== undefined) return;
  const problems = tlsSourcesOf('peer', tls).flatMap((source) =>
    validateTls(source, readTlsFiles(source.files), nowMs),
  );
  if (problems.length === 0) return;
  throw new CommandError(
    `Keep etcd running: members of keelson could not connect to each other. ${problems.join('. ')}.`,
  );
}
