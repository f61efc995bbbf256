/** The form of `openStore` that any number of processes open at once. See docs/store/library.md. */
import { hasCode } from '../../../../base/error';
import { maySync } from '../../../../base/node/disk/denial';
import { RealClock } from '../../../../base/node/real-clock';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import { libraryLogger } from '../../../../base/node/log/library-logger';
import { delay } from '../../../../base/ports/clock';
import { storeError } from '../../../../store';
import { createKvClient } from '../../../../store/wire';
import { adaptLogger } from '../../raft/adapt-logger';
import type { Launch } from '../member/launch-member';
import { MemberHandle } from '../member/member-handle';
import { checkOptions, planMember, type MemberPlan } from '../member/plan';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import { HostNetwork } from './host-network';
import { LockOwner } from './lock-owners';
import { openSharedDirectory } from './shared-directory';

/** Interval between attempts to revoke a lease. */
const CHECK_INTERVAL_MS = 250;

/** Resolves once a host has responded, in this process or another. */
export async function openShared(
  unchecked: DurableOptions,
  launch: Launch,
  { keepsOldFormat = false } = {},
): Promise<{ readonly store: OpenedStore; readonly network: HostNetwork }> {
  const options = checkOptions(unchecked);
  const { signal, requestTimeoutMs } = options;
  signal?.throwIfAborted();
  const directory = await openSharedDirectory(planMember(options).directory);
  const { path, folder, held } = directory;
  const clock = new RealClock();
  const given = options.logger ?? libraryLogger('keelson/store', clock);
  const logger = adaptLogger(given, new Map(), {});
  let { bootstrap } = options;
  const plan = (): MemberPlan => {
    const { config, ...rest } = planMember({ ...options, directory: path, bootstrap });
    const shared = { isShared: true, isUnsynced: !maySync(), directoryId: held.id };
    return { ...rest, ...shared, config: { ...config, keepsOldFormat } };
  };
  const candidate = (): MemberHandle => new MemberHandle(launch(), clock, logger);
  const network = new HostNetwork({ directory, clock, logger, candidate, plan });
  const { random } = systemRandom();
  const kv = createKvClient({
    network,
    clock: network.requestClock,
    random,
    endpoints: [path],
    requestTimeoutMs,
  });
  const owner = new LockOwner(folder);
  const closed = new AbortController();
  const stop = async (): Promise<void> => {
    closed.abort();
    owner.close();
    await network.close().finally(() => held.close());
  };
  const { failed } = network;
  const store = new OpenedStore({
    clock,
    kv,
    network,
    address: path,
    cluster: kv,
    failed,
    stop,
    lockTracker: owner,
    logger,
  });
  try {
    await network.tryToHost();
    await kv.withSignal(signal).currentRevision();
    // A takeover must not found another store.
    bootstrap = false;
  } catch (error) {
    await store.close();
    const isSilent = hasCode(error, 'STORE_UNREACHABLE') || hasCode(error, 'STORE_TIMEOUT');
    throw isSilent && !network.isHost ? noHostError(path, network.obstacle, error) : error;
  }
  const keepChecking = async (): Promise<void> => {
    while (!closed.signal.aborted) {
      // The next round tries again.
      await owner.revokeAbandoned(kv).catch(() => undefined);
      await delay(clock, CHECK_INTERVAL_MS, closed.signal);
    }
  };
  // It cannot reject, and ends with the store.
  void keepChecking();
  return { store, network };
}

function noHostError(path: string, obstacle: string, cause: unknown): Error {
  return storeError(
    'STORE_UNREACHABLE',
    `Cannot open ${path}: no host responds, and ${obstacle}. A process that has the lock may be ` +
      'frozen, or may have opened the directory without "shared: true".',
    { cause },
  );
}
