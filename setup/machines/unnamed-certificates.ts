/**
 * Up to 0.9.0, a bundle's `store-client.crt` did not name its machine. Only the admin directory
 * knows whose it is, so a removal from there withdraws it by its serial number (S89).
 */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { http2Client, RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { isStoreError, type MemberList } from '../../store';
import { memberIdIn, recordOf } from '../../store/replica/withdrawal/records';
import {
  dataPaths,
  readOptionalFile,
  writePrivateFile,
  type DataPaths,
} from '../data-dir/data-directory';
import { pkiPaths } from '../pki/pki';

/** In the admin directory's copy of a bundle. */
const REPLACED = 'replaced-store-client.pem';

/** Call it before a bundle's certificates are replaced: the machine keeps the old one. */
export function keepUnnamed(bundle: string): void {
  const certificate = unnamedAt(currentPath(bundle));
  if (certificate !== undefined) writePrivateFile(join(bundle, REPLACED), certificate.toString());
}

/** The serial numbers of such certificates that a bundle has or had. */
export function unnamedSerialNumbers(bundle: string): readonly string[] {
  const paths = [currentPath(bundle), join(bundle, REPLACED)];
  return paths.flatMap((path) => unnamedAt(path)?.serialNumber ?? []);
}

/** Withdraws such certificates of a member that `list` no longer has. */
export async function withdrawUnnamed(
  admin: DataPaths,
  removed: { readonly memberId: string; readonly name: string; readonly bundle: string },
  { members }: MemberList,
): Promise<void> {
  const serialNumbers = unnamedSerialNumbers(removed.bundle);
  if (serialNumbers.length === 0) return;
  const endpoints = members.map(({ address }) => `https://${address}`);
  try {
    await addRole(admin, endpoints, recordOf({ ...removed, serialNumbers }));
  } catch (error) {
    if (!isStoreError(error)) throw error;
    if (error.message.includes('role name already exists')) return;
    throw new CommandError(
      `${removed.name} was removed, but its store-client.crt is not withdrawn yet ` +
        `(${error.message}). Run this command again.`,
    );
  }
}

function currentPath(bundle: string): string {
  return pkiPaths(dataPaths(bundle).pki).storeClient.certificate;
}

/** Undefined also for a missing or invalid file, which has no serial number to withdraw. */
function unnamedAt(path: string): X509Certificate | undefined {
  const pem = readOptionalFile(path);
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(pem ?? '');
  } catch {
    return undefined;
  }
  const names = (certificate.subjectAltName ?? '').split(', ').map((it) => it.replace('DNS:', ''));
  return memberIdIn(names) === undefined ? certificate : undefined;
}

/** Only etcd's API administers roles. */
async function addRole(admin: DataPaths, endpoints: string[], name: string): Promise<void> {
  const { EtcdCalls } =
    require('../../store/etcd/client/calls') as typeof import('../../store/etcd/client/calls');
  const { Auth } = require('../../store/etcd/proto') as typeof import('../../store/etcd/proto');
  const { storeAuthority, storeClient } = pkiPaths(admin.pki);
  const tls = {
    authority: await readFile(storeAuthority.certificate, 'utf8'),
    certificate: await readFile(storeClient.certificate, 'utf8'),
    key: await readFile(storeClient.key, 'utf8'),
  };
  const { random } = systemRandom();
  const http2 = http2Client(() => tls);
  const calls = new EtcdCalls({
    http2,
    clock: new RealClock(),
    random,
    logger: nullLogger,
    endpoints,
  });
  try {
    await calls.ask(Auth.roleAdd, { name });
  } finally {
    calls.close();
  }
}
