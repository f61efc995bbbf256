/**
 * The durable forms of `openStore`, on the program's side of the member's thread. The client stays
 * with its own member, over a message port. Only calls that need another member use the network.
 */
import { RealClock } from '../../../../base/node/real-clock';
import { systemRandom } from '../../../../base/node/real-random';
import { libraryLogger } from '../../../../base/node/library-logger';
import { dialPort } from '../../../../base/node/port-link';
import type { Network } from '../../../../base/ports/network';
import { isMeantToVote } from '../../../../store/member-id';
import type { ReplicaConfig } from '../../../../store/replica';
import { createKvClient, withLogin } from '../../../../store/wire';
import { lacksData } from '../../../data-dir/member-file';
import { adaptLogger } from '../../raft/adapt-logger';
import { warnOfEmptyStart } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import type * as Heal from './heal';
import { addMember, askClusterId, join } from './join';
import { isGrowing, watchJoin } from './join-watch';
import { startMemberThread, type MemberThread } from './member-thread';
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
  if (options.selfHeal === true && lacksData(options.directory)) {
    const ports = { ...common, network: peers, logger: adaptLogger(sink, new Map(), {}) };
    await (require('./heal') as typeof Heal).healDirectory(options, ports);
  }
  const plan = await planMember(options, () =>
    watchJoin(options, joining, sink, (signal) =>
      askClusterId({ ...options, signal }, joining, sink),
    ),
  );
  const { config } = plan;
  const names = new Map(config.peers.map(({ memberId, name }) => [memberId, name]));
  const logger = adaptLogger(sink, names, { member: config.name });
  if (options.members !== undefined && options.selfHeal !== true) warnOfEmptyStart(options, logger);
  const thread = await startMemberThread(plan, logger);
  const network = await programNetwork(thread, config, peers);
  const endpoints = config.peers.map(({ address }) => address);
  const store = new OpenedStore({
    clock,
    kv: createKvClient({ ...common, network, endpoints: [config.address] }),
    network,
    address: config.address,
    cluster: createKvClient({
      ...common,
      network,
      endpoints,
      expectedClusterId: config.clusterId,
      followsMembers: 'members' in options,
    }),
    failed: thread.failed,
    stop: thread.stop,
  });
  try {
    // Not earlier: to the next start, a thread that was ended midway would look like a crash.
    signal?.throwIfAborted();
    if (options.join !== true && !(config.isJoining === true && isMeantToVote(config.memberId)))
      return store;
    await watchJoin(options, joining, logger, (signal) => {
      const add = (): Promise<void> => addMember(config, { ...common, network: peers }, signal);
      return join(store, { ...config, add, waitsItsTurn: isGrowing(options) }, clock, signal);
    });
    return store;
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Reaches the program's own member over a message port, and the others with its login. */
async function programNetwork(
  thread: MemberThread,
  { address: ownAddress, clusterId }: Pick<ReplicaConfig, 'address' | 'clusterId'>,
  peers: Network,
): Promise<Network> {
  const signed = withLogin(peers, { isMember: true, password: await thread.password() }, clusterId);
  return {
    listen: () => Promise.reject(new Error('A client does not listen')),
    dial: (address, protocol, handler) =>
      address === ownAddress
        ? dialPort(thread.connect, handler)
        : signed.dial(address, protocol, handler),
  };
}
