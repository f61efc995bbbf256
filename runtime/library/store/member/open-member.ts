/**
 * The durable forms of `openStore`, on the program's side of the member's thread. The client stays
 * with its own member, over a message port. Only calls that need another member use the network.
 */
import { existsSync } from 'node:fs';
import { RealClock } from '../../../../base/node/real-clock';
import { systemRandom } from '../../../../base/node/real-random';
import type { HeldDirectory } from '../../../../base/node/held-directory';
import { libraryLogger } from '../../../../base/node/library-logger';
import { dialPort } from '../../../../base/node/port-link';
import type { Logger } from '../../../../base/ports/logger';
import type { Network } from '../../../../base/ports/network';
import { isMeantToVote } from '../../../../store/member-id';
import type { ReplicaConfig } from '../../../../store/replica';
import { createKvClient, withLogin, type KvClientOptions } from '../../../../store/wire';
import { lacksData } from '../../../data-dir/member-file';
import { adaptLogger } from '../../raft/adapt-logger';
import { requireStartChoice, warnOfEmptyStart, type RaftLogger } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import type * as Identify from './identify-member';
import { addMember, join } from './join';
import { isGrowing, watchJoin } from './join-watch';
import { startMemberThread, type MemberThread } from './member-thread';
import { checkOptions, peerNetworkOf, peerOptionsOf, planMember } from './plan';

/** Starts the member. If that fails, its thread has ended and its directory is free. */
export async function openMember(options: DurableOptions): Promise<OpenedStore> {
  checkOptions(options);
  // A member that heals founds a cluster only if all the others respond, and are empty too.
  if (options.members !== undefined && options.selfHeal !== true) {
    requireStartChoice('openStore', options);
  }
  const { signal, requestTimeoutMs } = options;
  const peers = peerNetworkOf(peerOptionsOf(options));
  signal?.throwIfAborted();
  const clock = new RealClock();
  const sink = options.logger ?? libraryLogger('keelson/store', clock);
  const common = { clock, random: systemRandom().random, requestTimeoutMs };
  const joining = { ...common, network: withLogin(peers, { isMember: true }) };
  const first = await identifyIfEmpty(options, { ...common, network: peers }, sink);
  const { config, thread, logger } = await startThread(options, first, sink).finally(() =>
    first?.close(),
  );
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
    logger,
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

/** Returns the directory for which it has found an identity. The caller closes it. */
async function identifyIfEmpty(
  options: DurableOptions,
  edges: Omit<KvClientOptions, 'endpoints'>,
  sink: RaftLogger,
): Promise<HeldDirectory | undefined> {
  const { directory, selfHeal = false, join = false } = options;
  if (!(selfHeal || join) || !lacksData(directory)) return undefined;
  const { identifyMember } = require('./identify-member') as typeof Identify;
  const ports = { ...edges, logger: adaptLogger(sink, new Map(), {}) };
  if (selfHeal) return identifyMember('heal', options, ports);
  if (existsSync(`${directory}/member.json`)) return undefined;
  const asMember = { ...edges, network: withLogin(edges.network, { isMember: true }) };
  return watchJoin(options, asMember, sink, (signal) =>
    identifyMember('join', { ...options, signal }, ports),
  );
}

async function startThread(
  options: DurableOptions,
  first: HeldDirectory | undefined,
  sink: RaftLogger,
): Promise<{ config: ReplicaConfig; thread: MemberThread; logger: Logger }> {
  const plan = { ...planMember(options), directoryId: first?.id };
  const { config } = plan;
  const names = new Map(config.peers.map(({ memberId, name }) => [memberId, name]));
  const logger = adaptLogger(sink, names, { member: config.name });
  if (options.members !== undefined && options.selfHeal !== true) warnOfEmptyStart(options, logger);
  return { config, thread: await startMemberThread(plan, logger), logger };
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
