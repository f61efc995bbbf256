/** The `Cluster` service: membership. */
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';
import { newMemberId } from '../../member-id';
import type { MemberInfo, MemberList } from '../../membership';
import type { Access } from '../access';
import { onUnary, type Implementation } from '../grpc';
import { Cluster, type Of } from '../proto';
import { refusal, type Refusal } from '../refusals';
import { headerOf, type ServedMember } from '../served-member';
import { withLinkUrls } from './link-urls';
import { peerUrlsOf, prepareAddress, urlRefusalOf } from './peer-urls';

type Member = Of<typeof Cluster.memberList.response>['members'][number];
interface MembersAnswer {
  readonly header: ReturnType<typeof headerOf>;
  readonly members: readonly Member[];
}

/** A member as etcd shows it. */
export function etcdMemberOf(served: ServedMember, info: MemberInfo): Member {
  const { memberId, name, address, role, logId } = info;
  const peerUrls = peerUrlsOf(served, address);
  const isLearner = role === 'learner';
  // An added member has no log id until its first contact. etcdctl shows it as unstarted.
  return isLearner && logId === undefined
    ? { memberId, name: '', peerUrls, clientUrls: [], isLearner }
    : { memberId, name, peerUrls, clientUrls: info.clientUrls ?? peerUrls, isLearner };
}

/** Implements listing, adding, removing, updating and promoting members. */
export function clusterCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const { store, membership, random } = member;
  const answer = ({ members }: MemberList): MembersAnswer => ({
    // Membership has no revision.
    header: headerOf(member, 0 as Revision),
    members: members.map((info) => etcdMemberOf(member, info)),
  });
  /** Finds a member. After `confirmRoot`, it sees changes made through another endpoint. */
  const find = async (memberId: string): Promise<MemberInfo> => {
    const { members } = await membership.memberList();
    const found = members.find((each) => each.memberId === memberId);
    if (found === undefined) throw refusal('memberNotFound');
    return found;
  };
  return [
    onUnary(Cluster.memberList, async ({ linearizable }, call) => {
      if (linearizable) await store.currentRevision();
      await access.storeOf(call).requireUser();
      const { header, members } = answer(await membership.memberList());
      return { header, members: withLinkUrls(members, call.certificate?.dnsNames) };
    }),
    onUnary(Cluster.memberAdd, async ({ peerUrls, isLearner }, call) => {
      await access.storeOf(call).confirmRoot();
      const memberId = newMemberId(random, isLearner ? 'learner' : 'voter');
      const address = await prepareAddress(member, memberId, peerUrls);
      // Every member starts as a learner, whatever was requested, and the response shows it (R58).
      const added = { memberId, name: `member-${memberId}`, address };
      const list = await refusedAs('peerUrlExists', membership.memberAdd(added));
      const { header, members } = answer(list);
      return { header, member: members.find((each) => each.memberId === memberId), members };
    }),
    onUnary(Cluster.memberRemove, async ({ memberId }, call) => {
      await access.storeOf(call).confirmRoot();
      await find(memberId);
      return answer(await refusedAs('notEnoughStarted', membership.memberRemove(memberId)));
    }),
    onUnary(Cluster.memberUpdate, async ({ memberId, peerUrls }, call) => {
      await access.storeOf(call).confirmRoot();
      await find(memberId);
      const address = await prepareAddress(member, memberId, peerUrls);
      return answer(await refusedAs('peerUrlExists', membership.memberMove(memberId, address)));
    }),
    onUnary(Cluster.memberPromote, async ({ memberId }, call) => {
      await access.storeOf(call).confirmRoot();
      const { role } = await find(memberId);
      if (role !== 'learner') throw refusal('notLearner');
      return answer(await refusedAs('learnerNotReady', membership.memberPromote(memberId)));
    }),
  ];
}

/**
 * Converts a rejected membership change to etcd's error. Raft's rejections carry a reason. Those of
 * the member table do not, and become `name`.
 */
async function refusedAs(name: Refusal, change: Promise<MemberList>): Promise<MemberList> {
  try {
    return await change;
  } catch (error) {
    if (!isStoreError(error) || error.code !== 'STORE_MEMBER_REFUSED') throw error;
    const { reason } = error.details;
    throw urlRefusalOf(error) ?? refusal(reason === undefined ? name : refusalOfRaft(reason));
  }
}

function refusalOfRaft(reason: unknown): Refusal {
  if (reason === 'tooManyLearners') return 'tooManyLearners';
  if (reason === 'quorumUnreachable') return 'unhealthy';
  return reason === 'notCaughtUp' ? 'learnerNotReady' : 'notEnoughStarted';
}
