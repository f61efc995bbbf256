/** Asks replicas for the state of their supervisors' backups. */
import { NodeHttpsClient, parseAddress } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import { HttpsError } from '../../base/ports/https-client';
import type { StoreAccess } from '../../setup/connect/store-access';
import { BACKUP_STATUS_PATH, type BackupStatus } from './status';

const TIMEOUT_MS = 2_000;
const BODY_BYTES_MAX = 1024 * 1024;

/** Undefined if the replica has no scheduled backups, or does not respond. */
export async function fetchBackupStatus(
  address: string,
  { tls }: StoreAccess,
  clock: Clock,
): Promise<BackupStatus | undefined> {
  const at = parseAddress(address);
  // Supervised replicas always use mutual TLS.
  if (tls === undefined || at === undefined) return undefined;
  const { authority, certificate, key } = tls.identity;
  if (certificate === undefined || key === undefined) return undefined;
  const client = new NodeHttpsClient();
  const timeout = new AbortController();
  const cancel = clock.after(TIMEOUT_MS, () => timeout.abort());
  try {
    const response = await client.request({
      ...at,
      method: 'GET',
      path: BACKUP_STATUS_PATH,
      headers: {},
      serverName: tls.peerName ?? at.host,
      trust: { caBundle: authority, clientCertificate: { certificate, key } },
      signal: timeout.signal,
    });
    if (response.status !== 200) return undefined;
    const body = Buffer.from(await response.readBody(BODY_BYTES_MAX)).toString();
    return (JSON.parse(body) as BackupStatus | null) ?? undefined;
  } catch (error) {
    if (error instanceof HttpsError || timeout.signal.aborted) return undefined;
    throw error;
  } finally {
    cancel();
    client.close();
  }
}
