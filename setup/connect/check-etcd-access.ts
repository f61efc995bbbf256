/** Tells an etcd that rejects this client, a configuration error, from one that is not up yet. */
import { utf8 } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import { delay, type Clock } from '../../base/ports/clock';
import { isStoreError, type Kv } from '../../store';

const PROBE_KEY = utf8('/registry/health');
const RETRY_MS = 200;

/** Resolves after one successful read or when `kv` is closed; throws if the credentials fail. */
export async function checkEtcdAccess(kv: Pick<Kv, 'get'>, clock: Clock): Promise<void> {
  for (;;) {
    try {
      await kv.get(PROBE_KEY);
      return;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (error.code === 'STORE_STOPPED') return;
      // The client reports a failed TLS handshake only as text.
      if (error.code === 'STORE_INVALID' || /\bcertificate\b|unknown ca/.test(error.message)) {
        throw new CommandError(
          `${error.message}. Check --etcd-cafile, --etcd-certfile and the etcd user's permissions.`,
        );
      }
    }
    await delay(clock, RETRY_MS);
  }
}
