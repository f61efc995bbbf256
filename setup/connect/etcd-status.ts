/** The members of the etcd behind a cluster, as `keelson status` shows members. */
import { RealClock, systemRandom } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import type { EndpointStatus } from '../../store/wire';
import { openEtcd } from './etcd-client';
import type { EtcdServers } from '../settings/etcd-servers';

const TIMEOUT_MS = 3_000;

/** Asks each member itself; a failure is a value. */
export function etcdStatus(
  servers: EtcdServers,
  timeoutMs = TIMEOUT_MS,
): Promise<readonly EndpointStatus[]> {
  return Promise.all(
    servers.etcdServers.map((url) => ask({ ...servers, etcdServers: [url] }, timeoutMs)),
  );
}

async function ask(server: EtcdServers, timeoutMs: number): Promise<EndpointStatus> {
  const [address = ''] = server.etcdServers;
  const clock = new RealClock();
  const { random } = systemRandom();
  const kv = openEtcd(server, { clock, random, logger: nullLogger });
  const answered = new AbortController();
  const silent = delay(clock, timeoutMs, answered.signal).then(() => 'no response');
  try {
    const status = await Promise.race([kv.status(), silent]);
    if (typeof status === 'string') return { address, reachable: false, reason: status };
    return { address, reachable: true, status };
  } catch (error) {
    return { address, reachable: false, reason: (error as Error).message };
  } finally {
    answered.abort();
    kv.close();
  }
}
