/**
 * The in-memory form of `openStore`. Client and store share the caller's thread, and speak the
 * native protocol, so limits and errors are those of a cluster. The build replaces this module
 * with a bundle, because loading its hundreds of files would take longer than a unit test.
 */
import { checkFields } from '../../../base/arguments/check-fields';
import { randomHexId } from '../../../base/encoding/hex-id';
import { ElapsedClock } from '../../../base/node/elapsed-clock';
import { libraryLogger } from '../../../base/node/log/library-logger';
import { RealClock } from '../../../base/node/real-clock';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../../store/engine';
import { openLocalStore } from '../../../store/replica';
import { KvServer } from '../../../store/wire';
import { MemoryClients } from './memory-clients';
import { MemoryStore } from './memory-store';
import { COMMON_RULES, historyKeptMsOf, type CommonOptions } from './open-options';

/** Opens an empty store. */
export async function openInMemory(options: CommonOptions): Promise<MemoryStore> {
  checkFields('openStore', options, COMMON_RULES);
  const { requestTimeoutMs } = options;
  const clock = new RealClock();
  // It only draws ids, which is not worth loading node:crypto.
  const random = new SeededRandom(`${clock.wallMs()} ${clock.monotonicMs()}`);
  const { promise: failed, resolve: fail } = Promise.withResolvers<unknown>();
  const local = await openLocalStore({
    engine: new MemoryEngine(),
    // Otherwise its backup would pass for a later one of any other store in memory (S91).
    clusterId: randomHexId(random.fork('cluster')),
    clock,
    leaseClock: new ElapsedClock(),
    random: random.fork('store'),
    historyKeptMs: historyKeptMsOf(options),
    // As with a directory.
    watchProgressMs: 5_000,
    fail,
  });
  const { clusterId, memberId } = await local.kv.status();
  const health = { hasLeader: () => true, onChange: () => () => undefined };
  const server = new KvServer({ store: local.kv, clusterId, memberId, health, logger: nullLogger });
  const logger = libraryLogger('keelson/store', clock);
  const parts = { store: local.kv, server, clock, random, logger, requestTimeoutMs };
  const clients = new MemoryClients(parts);
  const { kv, network } = clients;
  const stop = (): Promise<void> => {
    clients.close();
    server.close();
    return local.close();
  };
  const running = { clock, kv, network, address: 'memory', cluster: kv, logger, failed, stop };
  return new MemoryStore(running, clients);
}
