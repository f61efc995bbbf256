/**
 * The durable forms of `openStore`, on the program's side of the member's helper. The client stays
 * with its own member, over their pipe. Only calls that need another member use the network.
 */
import { abortable } from '../../../../base/async/abortable';
import { RealClock } from '../../../../base/node/real-clock';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import { libraryLogger } from '../../../../base/node/log/library-logger';
import type { Logger } from '../../../../base/ports/logger';
import { redialMsOf } from '../../../../raft/identity';
import { isMeantToVote } from '../../../../store/member-id';
import type { FirstStartWait } from '../../../../store/replica';
import { createKvClient, withLogin, type KvClientOptions } from '../../../../store/wire';
import { hasOfferedLog } from '../../../../setup/data-dir/member-file';
import { adaptLogger } from '../../raft/adapt-logger';
import { requireStartChoice, warnOfEmptyStart, type RaftLogger } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import { addMember, join } from '../../../../store/replica/first-start/join';
import { isGrowing, watchJoin } from '../../../../store/replica/first-start/join-watch';
import type { Launch } from './launch-member';
import { MemberHandle } from './member-handle';
import { OwnMember } from './own-member';
import { checkOptions, peerNetworkOf, peerOptionsOf, planMember } from './plan';

/** Ample for founders that all respond to agree, unless their options differ. */
const AGREEMENT_MS = 2_000;

type Event = PromiseWithResolvers<void>;

/** What the program's side of a member uses. */
interface Surroundings extends Omit<KvClientOptions, 'endpoints'> {
  /** Unlike `network`, it has no login. */
  readonly peers: KvClientOptions['network'];
  readonly sink: RaftLogger;
  readonly launch: Launch;
}

/** A member that runs, or waits for the other founders. */
interface BegunMember {
  readonly member: OwnMember;
  readonly logger: Logger;
}

/** Starts the member. If that fails, its helper has ended and its directory is free. */
export async function openMember(given: DurableOptions, launch: Launch): Promise<OpenedStore> {
  const checked = checkOptions(given);
  if (checked.members !== undefined && checked.selfHeal !== true) {
    requireStartChoice('openStore', checked);
  }
  // The other founders may count on a member whose first start has ended halfway.
  const options = hasBegunFounding(checked) ? { ...checked, bootstrap: true } : checked;
  const { signal, requestTimeoutMs } = options;
  const peers = peerNetworkOf(peerOptionsOf(options));
  signal?.throwIfAborted();
  const clock = new RealClock();
  const sink = options.logger ?? libraryLogger('keelson/store', clock);
  const common = { clock, random: systemRandom().random, requestTimeoutMs };
  const joining = { ...common, network: withLogin(peers, { isMember: true }) };
  const { member, logger } = await beginMember(options, { ...joining, peers, sink, launch });
  const { network, config } = member;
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
    // Not earlier: to the next start, a member that was ended midway would look like a crash.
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

function hasBegunFounding({ directory, bootstrap }: DurableOptions): boolean {
  return bootstrap === false && hasOfferedLog(directory);
}

/** Resolves once the member runs, or has turned out to wait for another founder. */
async function beginMember(options: DurableOptions, edges: Surroundings): Promise<BegunMember> {
  const { clock, peers, sink, launch } = edges;
  const plan = planMember(options);
  const { config, directory, first } = plan;
  const names = new Map(config.peers.map((each) => [each.memberId, each.name]));
  const logger = adaptLogger(sink, names, { member: config.name });
  if (options.members !== undefined && options.selfHeal !== true) warnOfEmptyStart(options, logger);
  const asked: Event = Promise.withResolvers();
  const stalled: Event = Promise.withResolvers();
  const identified: Event = Promise.withResolvers();
  // Founders that are opened together all run when their calls resolve.
  const patienceMs = redialMsOf(config.raft);
  let firstWaitMs: number | undefined;
  const onWait = (wait: FirstStartWait | undefined): void => {
    asked.resolve();
    if (wait === undefined) identified.resolve();
    if (wait === undefined || first?.intent !== 'found') return;
    member.obstacle = `${directory} waits to found the cluster: ${wait.reason}`;
    firstWaitMs ??= clock.monotonicMs();
    const waitedMs = clock.monotonicMs() - firstWaitMs;
    if (waitedMs >= patienceMs + (wait.lacksPeer ? 0 : AGREEMENT_MS)) stalled.resolve();
  };
  const member: OwnMember = new OwnMember(config, peers, (signal) =>
    new MemberHandle(launch(), clock, logger).open(plan, { signal, onWait }),
  );
  const until = (event: Event, signal = options.signal): Promise<unknown> =>
    abortable(Promise.race([member.started, event.promise]), signal);
  try {
    if (first?.intent === 'join') {
      // The time that the helper takes to start is not the join's.
      await until(asked);
      await watchJoin(options, edges, sink, (signal) => until(identified, signal));
    }
    await until(stalled);
    for (const { memberId, name } of member.config.peers) names.set(memberId, name);
    return { member, logger };
  } catch (error) {
    await member.stop();
    throw error;
  }
}
