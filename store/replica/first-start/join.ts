/** Joins a running cluster. Each step can be repeated, so the next start continues a join. */
import { delay, type Clock } from '../../../base/ports/clock';
import type { StoreClient } from '../../client';
import { isStoreError, storeError } from '../../errors';
import { joinDenied } from '../membership/peer-admission';
import type { ReplicaConfig } from '../replica-options';
import {
  createKvClient,
  withLogin,
  type AbortableKvClient,
  type KvClientOptions,
} from '../../wire';
import { SOLE_ADDRESS } from './sole-identity';

const RETRY_MS = 100;
/** Reasons to retry a promotion. The second covers a learner that caught up, then fell silent. */
const PASSING: readonly unknown[] = ['notCaughtUp', 'quorumUnreachable'];

/** The client of the member that joins. */
interface JoiningStore extends Pick<StoreClient, 'memberList' | 'memberPromote'> {
  ready(options?: { readonly signal: AbortSignal }): Promise<void>;
}

interface Joiner {
  readonly memberId: string;
  readonly add: () => Promise<void>;
  /** Whether to wait for another member's join. `signal` must abort if that one is stuck. */
  readonly waitsItsTurn?: boolean;
}

/** Adds the member as a learner, and promotes it once it has caught up. */
export async function join(
  store: JoiningStore,
  { memberId, add, waitsItsTurn }: Joiner,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<void> {
  const options = signal && { signal };
  const { members } = await store.memberList(options);
  if (members.some((each) => each.memberId === memberId && each.role === 'voter')) return;
  for (;;) {
    try {
      await add();
      await store.ready(options);
      await store.memberPromote(memberId, options);
      return;
    } catch (error) {
      signal?.throwIfAborted();
      if (!isStoreError(error)) throw error;
      const { reason } = error.details;
      const isQueued = waitsItsTurn === true && reason === 'tooManyLearners';
      if (!error.retriable && !PASSING.includes(reason) && !isQueued) throw error;
    }
    await delay(clock, RETRY_MS);
  }
}

/** Until it is added the member is an ordinary client, whose user must have the root role. */
export async function addMember(
  { clusterId, memberId, name, address, peers, joinLogin }: ReplicaConfig,
  client: Omit<KvClientOptions, 'endpoints'>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const endpoints = peers.flatMap((peer) => (peer.memberId === memberId ? [] : [peer.address]));
  const connect = (login: Parameters<typeof withLogin>[1]): AbortableKvClient =>
    createKvClient({
      ...client,
      network: withLogin(client.network, login),
      endpoints,
      expectedClusterId: clusterId,
      followsMembers: true,
    });
  const asMember = connect({ isMember: true });
  const asUser = connect(joinLogin ?? {});
  try {
    const { members } = await asMember.withSignal(signal).memberList();
    if (members.some((each) => each.address === SOLE_ADDRESS)) {
      const remedy = 'Open it again with "members", and with this version of keelson.';
      throw storeError('STORE_MEMBER_REFUSED', `The first member has stored no address. ${remedy}`);
    }
    if (members.some((each) => each.memberId === memberId && each.address === address)) return;
    await asUser.withSignal(signal).memberAdd({ memberId, name, address });
  } catch (error) {
    const isDenied = isStoreError(error) && error.code === 'STORE_AUTH_REFUSED';
    throw isDenied && !error.retriable ? joinDenied(joinLogin?.user, error.message) : error;
  } finally {
    asMember.close();
    asUser.close();
  }
}
