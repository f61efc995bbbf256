/**
 * The durable forms of `openStore`, on the program's side of the member's thread. The client stays
 * with its own member, over a message port. Only calls that need another member use the network.
 */
import { KeelsonError } from '../../../../base/error';
import { RealClock, systemRandom } from '../../../../base/node';
import { libraryLogger } from '../../../../base/node/library-logger';
import { builtPath, requireNative } from '../../../../base/node/package-info';
import { dialPort } from '../../../../base/node/port-link';
import { CallThread } from '../../../../base/node/thread/call-thread';
import type { LogFields } from '../../../../base/ports/logger';
import type { Network } from '../../../../base/ports/network';
import { createKvClient, withLogin } from '../../../../store/wire';
import { replicaThreadLimits } from '../../../replica/heap-growth';
import { adaptLogger } from '../../raft/adapt-logger';
import { warnOfDefaultBootstrap, type RaftLogger } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import { addMember, askClusterId, join } from './join';
import type { Failure, MemberHost } from './member-host';
import { checkOptions, peerNetworkOf, peerOptionsOf, planMember } from './plan';

/** Starts the member. If that fails, its thread has ended and its directory is free. */
export async function openMember(options: DurableOptions): Promise<OpenedStore> {
  checkOptions(options);
  const { signal, requestTimeoutMs } = options;
  const peers = peerNetworkOf(peerOptionsOf(options));
  signal?.throwIfAborted();
  const clock = new RealClock();
  const sink = options.logger ?? libraryLogger('keelson/store', clock);
  const common = { clock, random: systemRandom().random, requestTimeoutMs };
  const joining = { ...common, network: withLogin(peers, { isMember: true }) };
  const plan = await planMember(options, () => askClusterId(options, joining, sink));
  const { config } = plan;
  // Node unloads an addon with the last thread that loaded it, but LevelDB's own thread runs on.
  requireNative('level');
  const names = new Map(config.peers.map(({ memberId, name }) => [memberId, name]));
  const logger = adaptLogger(sink, names, { member: config.name });
  if (options.members !== undefined) warnOfDefaultBootstrap(options, logger);
  const thread = new CallThread<MemberHost>(
    builtPath('runtime/library/store/member/worker.ts'),
    (_id, line) => {
      const [level, message, fields] = JSON.parse(line) as [keyof RaftLogger, string, LogFields?];
      logger[level](message, fields ?? {});
    },
    replicaThreadLimits(),
  );
  const exit = (): Promise<void> => thread.exit();
  const refusal = await errorOf(thread.call('open', plan));
  if (refusal !== undefined) {
    await exit();
    throw refusal;
  }

  const network = await programNetwork(thread, config.address, peers);
  const endpoints = config.peers.map(({ address }) => address);
  let hasEnded = false;
  const failed = new Promise((resolve) => {
    void errorOf(thread.call('ended')).then((error) => {
      hasEnded = true;
      if (error === undefined) return;
      logger.error('the store has stopped', { error: error.message });
      resolve(error);
    });
  });
  const store = new OpenedStore({
    clock,
    kv: createKvClient({ ...common, network, endpoints: [config.address] }),
    cluster: createKvClient({
      ...common,
      network,
      endpoints,
      followsMembers: 'members' in options,
    }),
    failed,
    stop: () => (hasEnded ? exit() : thread.call('close').finally(exit)),
  });
  try {
    // Not earlier: to the next start, a thread that was ended midway would look like a crash.
    signal?.throwIfAborted();
    const add = (): Promise<void> => addMember(config, { ...common, network: peers }, signal);
    if (config.isJoining === true) await join(store, { ...config, add }, clock, signal);
    return store;
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Reaches the program's own member over a message port, and the others with its login. */
async function programNetwork(
  thread: CallThread<MemberHost>,
  ownAddress: string,
  peers: Network,
): Promise<Network> {
  const signed = withLogin(peers, { isMember: true, password: await thread.call('password') });
  return {
    listen: () => Promise.reject(new Error('A client does not listen')),
    dial: (address, protocol, handler) =>
      address === ownAddress
        ? dialPort((port) => void thread.call('connect', port).catch(() => port.close()), handler)
        : signed.dial(address, protocol, handler),
  };
}

/** The failure that a call reports, or that of the thread itself. */
async function errorOf(call: Promise<Failure | undefined>): Promise<Error | undefined> {
  try {
    const failure = await call;
    return failure && new KeelsonError(failure.code, failure.message, failure);
  } catch (error) {
    return error as Error;
  }
}
