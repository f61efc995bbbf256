/**
 * The durable forms of `openStore`, on the program's side of the member's thread. The client stays
 * with its own member, over a message port. Only calls that need another member use the network.
 */
import { KeelsonError } from '../../../../base/error';
import { RealClock, systemRandom } from '../../../../base/node';
import { libraryLogger } from '../../../../base/node/library-logger';
import { builtPath } from '../../../../base/node/package-info';
import { dialPort } from '../../../../base/node/port-link';
import { CallThread } from '../../../../base/node/thread/call-thread';
import { unusableLink } from '../../../../base/node/unusable-link';
import { delay, type Clock } from '../../../../base/ports/clock';
import type { LogFields } from '../../../../base/ports/logger';
import type { Network } from '../../../../base/ports/network';
import { isStoreError } from '../../../../store';
import type { ReplicaConfig } from '../../../../store/replica';
import { createKvClient } from '../../../../store/wire';
import { adaptLogger } from '../../raft/adapt-logger';
import type { RaftLogger } from '../../raft/options';
import type { DurableOptions } from '../open-options';
import { OpenedStore } from '../opened-store';
import type { Failure, MemberHost } from './member-host';
import { peerNetworkOf, planMember } from './plan';

const JOIN_RETRY_MS = 100;

/** Starts the member. If that fails, its thread has ended and its directory is free. */
export async function openMember(options: DurableOptions): Promise<OpenedStore> {
  const plan = planMember(options);
  const { config } = plan;
  const { signal, requestTimeoutMs } = options;
  const peers = peerNetworkOf(plan);
  signal?.throwIfAborted();
  // Node unloads an addon with the last thread that loaded it, but LevelDB's own thread runs on.
  require('level');
  const clock = new RealClock();
  const names = new Map(config.peers.map(({ memberId, name }) => [memberId, name]));
  const sink = options.logger ?? libraryLogger('keelson/store', clock);
  const logger = adaptLogger(sink, names, { member: config.name });
  const thread = new CallThread<MemberHost>(
    builtPath('runtime/library/store/member/worker.ts'),
    (_id, line) => {
      const [level, message, fields] = JSON.parse(line) as [keyof RaftLogger, string, LogFields?];
      logger[level](message, fields ?? {});
    },
  );
  const exit = (): Promise<void> => thread.exit();
  const abandon = (): void => void exit();
  signal?.addEventListener('abort', abandon);
  const refusal = await errorOf(thread.call('open', plan));
  signal?.removeEventListener('abort', abandon);
  if (refusal !== undefined || signal?.aborted === true) {
    await exit();
    signal?.throwIfAborted();
    throw refusal as Error;
  }

  const network: Network = {
    dial: (address, protocol, handler) =>
      address === config.address
        ? dialPort((port) => void thread.call('connect', port).catch(() => port.close()), handler)
        : (peers?.dial(address, protocol, handler) ??
          unusableLink(address, handler, 'no "members" were given')),
    listen: () => Promise.reject(new Error('A client does not listen')),
  };
  const common = { network, clock, random: systemRandom().random, requestTimeoutMs };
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
    kv: createKvClient({ ...common, endpoints: [config.address] }),
    cluster: createKvClient({ ...common, endpoints, followsMembers: peers !== undefined }),
    failed,
    stop: () => (hasEnded ? exit() : thread.call('close').finally(exit)),
  });
  try {
    if (config.isJoining === true) await join(store, config, clock, signal);
    return store;
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Each step can be repeated, so an interrupted join continues at the next start. */
async function join(
  store: OpenedStore,
  { memberId, name, address }: ReplicaConfig,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<void> {
  const options = signal && { signal };
  const { members } = await store.memberList(options);
  if (members.some((each) => each.memberId === memberId && each.role === 'voter')) return;
  for (;;) {
    try {
      await store.memberAdd({ memberId, name, address }, options);
      await store.ready(options);
      await store.memberPromote(memberId, options);
      return;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (!error.retriable && error.details['reason'] !== 'notCaughtUp') throw error;
    }
    await delay(clock, JOIN_RETRY_MS);
  }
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
