/**
 * The durable forms of `openStore`, on the program's side of the member's thread. The client stays
 * with its own member, over a message port. Only calls that need another member use the network.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { abortable } from '../../../../base/async/abortable';
import { RealClock } from '../../../../base/node/real-clock';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import type { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { libraryLogger } from '../../../../base/node/log/library-logger';
import type { Logger } from '../../../../base/ports/logger';
import { redialMsOf } from '../../../../raft/service';
import { isMeantToVote } from '../../../../store/member-id';
import type { FirstStartWait, ReplicaConfig } from '../../../../store/replica';
import {
  FIRST_START_FILE,
  showsUnusedLog,
} from '../../../../store/replica/first-start/first-start-files';
import { createKvClient, withLogin, type KvClientOptions } from '../../../../store/wire';
import { readOptionalFile } from '../../../../setup/data-dir/data-directory';
import { hasHadLog } from '../../../../setup/data-dir/lost-data';
import { lacksData } from '../../../../setup/data-dir/member-file';
import { adaptLogger } from '../../raft/adapt-logger';
import { requireStartChoice, warnOfEmptyStart, type RaftLogger } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import type * as Identify from './identify-member';
import { addMember, join } from './join';
import { isGrowing, watchJoin } from './join-watch';
import { startMemberThread } from './member-thread';
import { OwnMember } from './own-member';
import { checkOptions, peerNetworkOf, peerOptionsOf, planMember, rejectFile } from './plan';

/** Ample for founders that all respond to agree, unless their options differ. */
const AGREEMENT_MS = 2_000;

/** What the program's side of a member uses. */
interface Surroundings extends Omit<KvClientOptions, 'endpoints'> {
  readonly sink: RaftLogger;
}

/** A member that runs, or waits for the other founders. */
interface BegunMember {
  readonly config: ReplicaConfig;
  readonly member: OwnMember;
  readonly logger: Logger;
}

/** Starts the member. If that fails, its thread has ended and its directory is free. */
export async function openMember(given: DurableOptions): Promise<OpenedStore> {
  checkOptions(given);
  if (given.members !== undefined && given.selfHeal !== true) {
    requireStartChoice('openStore', given);
  }
  // The other founders may count on a member whose first start has ended halfway.
  const options = hasBegunFounding(given) ? { ...given, bootstrap: true } : given;
  const { signal, requestTimeoutMs } = options;
  const peers = peerNetworkOf(peerOptionsOf(options));
  signal?.throwIfAborted();
  const clock = new RealClock();
  const sink = options.logger ?? libraryLogger('keelson/store', clock);
  const common = { clock, random: systemRandom().random, requestTimeoutMs };
  const joining = { ...common, network: withLogin(peers, { isMember: true }) };
  const begin = isNewFounder(options) ? beginFounder : beginMember;
  const { config, member, logger } = await begin(options, { ...common, network: peers, sink });
  const { network } = member;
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
    failed: member.failed,
    stop: () => member.stop(),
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

/** Whether it must agree with others on a founding. `selfHeal` finds that out by itself. */
function isNewFounder({ directory, members = {}, ...options }: DurableOptions): boolean {
  const mayFound = options.bootstrap === true && options.join !== true && options.selfHeal !== true;
  if (!mayFound || Object.keys(members).length <= 1) return false;
  rejectFile(directory);
  return lacksData(directory) && !hasHadLog(directory);
}

function hasBegunFounding({ directory, bootstrap }: DurableOptions): boolean {
  if (bootstrap !== false || !lacksData(directory)) return false;
  return showsUnusedLog(readOptionalFile(resolve(directory, FIRST_START_FILE)));
}

/** Resolves once the member runs, or has turned out to wait for another founder. */
async function beginFounder(options: DurableOptions, edges: Surroundings): Promise<BegunMember> {
  const { clock, network, sink } = edges;
  const plan = { ...planMember(options), isFounding: true };
  const { config, directory } = plan;
  const logger = loggerOf(config, sink);
  // Founders that are opened together all run when their calls resolve.
  const patienceMs = redialMsOf(config.raft);
  let firstWaitMs: number | undefined;
  const isStalled: PromiseWithResolvers<void> = Promise.withResolvers();
  const onWait = ({ reason, lacksPeer }: FirstStartWait): void => {
    member.obstacle = `${directory} waits to found the cluster: ${reason}`;
    firstWaitMs ??= clock.monotonicMs();
    const waitedMs = clock.monotonicMs() - firstWaitMs;
    if (waitedMs >= patienceMs + (lacksPeer ? 0 : AGREEMENT_MS)) isStalled.resolve();
  };
  const member: OwnMember = new OwnMember(config, network, (signal) =>
    startMemberThread(plan, logger, { signal, onWait }),
  );
  try {
    await abortable(Promise.race([member.started, isStalled.promise]), options.signal);
    return { config, member, logger };
  } catch (error) {
    await member.stop();
    throw error;
  }
}

async function beginMember(options: DurableOptions, edges: Surroundings): Promise<BegunMember> {
  const first = await identifyIfEmpty(options, edges);
  try {
    const plan = { ...planMember(options), directoryId: first?.id };
    const { config } = plan;
    const logger = loggerOf(config, edges.sink);
    if (options.members !== undefined && options.selfHeal !== true)
      warnOfEmptyStart(options, logger);
    const member = new OwnMember(config, edges.network, () => startMemberThread(plan, logger));
    await member.started;
    return { config, member, logger };
  } finally {
    first?.close();
  }
}

/** Returns the directory for which it has found an identity. The caller closes it. */
async function identifyIfEmpty(
  options: DurableOptions,
  { sink, ...edges }: Surroundings,
): Promise<HeldDirectory | undefined> {
  const { directory, selfHeal = false, join = false } = options;
  if (!(selfHeal || join) || !lacksData(directory)) return undefined;
  const { identifyMember } = require('./identify-member') as typeof Identify;
  const ports = { ...edges, logger: adaptLogger(sink, new Map(), {}) };
  const plan = planMember({ ...options, bootstrap: true, join: false });
  const hasRun = plan.config.isJoining === true || hasHadLog(directory);
  const mayFound = options.bootstrap !== false && !join && !hasRun;
  const empty = { ...plan, mayFound, signal: options.signal };
  if (selfHeal) return identifyMember({ ...empty, intent: 'heal' }, ports);
  if (existsSync(`${directory}/member.json`)) return undefined;
  const asMember = { ...edges, network: withLogin(edges.network, { isMember: true }) };
  return watchJoin(options, asMember, sink, (signal) =>
    identifyMember({ ...empty, intent: 'join', signal }, ports),
  );
}

function loggerOf({ peers, name }: ReplicaConfig, sink: RaftLogger): Logger {
  const names = new Map(peers.map((each) => [each.memberId, each.name]));
  return adaptLogger(sink, names, { member: name });
}
