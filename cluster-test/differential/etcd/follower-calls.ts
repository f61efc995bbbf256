/**
 * Sends every method of the etcd API to a follower of keelson and to one of etcd, and compares the
 * responses. The random operations leave out membership, maintenance, locks and elections.
 */
import { once } from 'node:events';
import { freePorts } from '../../../base/test-support/free-ports';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import type { Revision } from '../../../store';
import * as api from '../../../store/etcd/proto';
import { EtcdCaller, idOf } from '../../../store/test-support/etcd-member';
import { waitFor } from '../../fault-injection/harness/processes';
import { startEtcdFollower, startKeelsonFollower, type Follower } from './follower';

const { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch } = api;
const SERVICES = [Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch];

/** Fields that depend on the cluster, its version or the time. */
const VOLATILE = new Set(
  ['header', 'ID', 'peerURLs', 'TTL', 'token', 'hash', 'compact_revision', 'hash_revision']
    .concat(['version', 'storageVersion', 'leader', 'raftIndex', 'raftTerm', 'raftAppliedIndex'])
    .concat(['dbSize', 'dbSizeInUse', 'dbSizeQuota', 'downgradeInfo', 'blob', 'remaining_bytes']),
);
/** gRPC's status of a method that an older etcd lacks, and of a timeout. */
const UNIMPLEMENTED = '12 ';
const UNAVAILABLE = '14 ';

const key = utf8('key');
const leaseId = idOf(7);

/** Calls one member, and records each response or error. */
class Transcript {
  readonly lines: { readonly path: string; readonly outcome: string }[] = [];
  readonly caller: EtcdCaller;
  headers: Readonly<Record<string, string>> = {};

  constructor(address: string) {
    this.caller = new EtcdCaller(address);
  }

  /** Resolves with the response, or the first one of a stream; undefined after an error. */
  async call<Request extends object, Response extends object>(
    method: api.Method<api.MethodKind, Request, Response>,
    request: api.Given<Request>,
  ): Promise<Response | undefined> {
    const stream = this.caller.open({ ...method, kind: 'duplex' }, this.headers);
    stream.on('error', () => undefined).write(request);
    if (method.kind !== 'duplex') stream.end();
    try {
      const [response] = (await once(stream, 'data')) as [Response];
      const outcome = JSON.stringify(api.toJson(method.response, response as never), comparable);
      this.lines.push({ path: method.path, outcome });
      return response;
    } catch (error) {
      const { code, details } = error as { code: number; details: string };
      this.lines.push({ path: method.path, outcome: `${code} ${details}` });
      return undefined;
    } finally {
      stream.cancel();
    }
  }
}

function comparable(name: string, value: unknown): unknown {
  if (VOLATILE.has(name)) return undefined;
  if (name === 'name' || name === 'clientURLs') return 'set';
  if (name !== 'members') return value;
  return (value as unknown[]).map((member) => JSON.stringify(member, comparable)).sort();
}

async function callData(to: Transcript): Promise<void> {
  await to.call(Lease.grant, { ttl: 600, leaseId });
  await to.call(KV.put, { key, value: key, leaseId });
  await to.call(KV.range, { key });
  await to.call(KV.rangeStream, { key });
  await to.call(KV.txn, { success: [{ requestPut: { key, value: key, leaseId } }] });
  await to.call(Watch.watch, { createRequest: { key } });
  await to.call(Lease.keepAlive, { leaseId });
  await to.call(Lease.timeToLive, { leaseId, keys: true });
  await to.call(Lease.leases, {});
  await to.call(KV.deleteRange, { key });
  await to.call(KV.compact, { revision: 2 as Revision });
  const lock = await to.call(Lock.lock, { name: key, leaseId });
  await to.call(Lock.unlock, { key: lock?.key ?? key });
  const { leader } = (await to.call(Election.campaign, { name: key, leaseId })) ?? {};
  await to.call(Election.proclaim, { leader, value: key });
  await to.call(Election.leader, { name: key });
  await to.call(Election.observe, { name: key });
  await to.call(Election.resign, { leader });
  await to.call(Lease.revoke, { leaseId });
}

async function callMaintenance(to: Transcript): Promise<void> {
  await to.call(Health.check, {});
  await to.call(Health.watch, {});
  const status = await to.call(Maintenance.status, {});
  await to.call(Maintenance.alarm, { action: api.ALARM_ACTIONS.GET });
  await to.call(Maintenance.alarm, { action: api.ALARM_ACTIONS.DEACTIVATE });
  await to.call(Maintenance.hash, {});
  await to.call(Maintenance.hashKv, {});
  await to.call(Maintenance.defragment, {});
  await to.call(Maintenance.snapshot, {});
  await to.call(Maintenance.moveLeader, { targetId: status?.header?.memberId ?? '' });
  await to.call(Maintenance.downgrade, { action: api.DOWNGRADE_ACTIONS.CANCEL });
}

async function callAuth(to: Transcript): Promise<void> {
  for (const name of ['root', 'eve']) {
    await to.call(Auth.userAdd, { name, password: 'old' });
    await to.call(Auth.roleAdd, { name });
    await to.call(Auth.userGrantRole, { user: name, role: name });
  }
  await to.call(Auth.userChangePassword, { name: 'root', password: 'new' });
  await to.call(Auth.roleGrantPermission, { name: 'eve', perm: { key } });
  await to.call(Auth.authEnable, {});
  const login = await to.call(Auth.authenticate, { name: 'root', password: 'new' });
  to.headers = { token: login?.token ?? '' };
  await to.call(Auth.authStatus, {});
  await to.call(Auth.userGet, { name: 'eve' });
  await to.call(Auth.userList, {});
  await to.call(Auth.roleGet, { role: 'eve' });
  await to.call(Auth.roleList, {});
  await to.call(Auth.roleRevokePermission, { role: 'eve', key });
  await to.call(Auth.userRevokeRole, { name: 'eve', role: 'eve' });
  await to.call(Auth.roleDelete, { role: 'eve' });
  await to.call(Auth.userDelete, { name: 'eve' });
  await to.call(Auth.authDisable, {});
  to.headers = {};
}

async function callMembership(to: Transcript): Promise<void> {
  const peerUrls = (await freePorts(1)).map((port) => `http://127.0.0.1:${port}`);
  const { header, leader } = await to.caller.ask(Maintenance.status, {});
  const learner = { peerUrls, isLearner: true };
  // etcd rejects changes until its members have been connected for five seconds.
  let memberId = '';
  await waitFor('a learner is added', async () => {
    memberId = (await to.caller.ask(Cluster.memberAdd, learner)).member?.memberId ?? '';
  });
  const list = await to.call(Cluster.memberList, {});
  const leaderUrls = list?.members.find((each) => each.memberId === leader)?.peerUrls ?? [];
  await to.call(Cluster.memberAdd, { ...learner, peerUrls: leaderUrls });
  await to.call(Cluster.memberUpdate, { memberId, peerUrls: leaderUrls });
  await to.call(Cluster.memberUpdate, { memberId: leader, peerUrls: leaderUrls });
  await to.call(Cluster.memberPromote, { memberId });
  await to.call(Cluster.memberPromote, { memberId: header?.memberId ?? '' });
  await to.call(Cluster.memberRemove, { memberId });
  await to.call(Cluster.memberRemove, { memberId });
  await to.call(Cluster.memberRemove, { memberId: leader });
}

async function transcriptOf(starting: Promise<Follower>): Promise<Transcript['lines']> {
  const follower = await starting;
  const transcript = new Transcript(follower.address);
  try {
    for (const calls of [callData, callMaintenance, callAuth, callMembership]) {
      await calls(transcript);
    }
    return transcript.lines;
  } finally {
    transcript.caller.close();
    await follower.close();
  }
}

/** Resolves with one text for each difference, and for each method that was not called. */
export async function compareFollowers(etcd: string): Promise<readonly string[]> {
  const [ours, theirs] = await Promise.all([
    transcriptOf(startKeelsonFollower(new SeededRandom('follower'))),
    transcriptOf(startEtcdFollower(etcd)),
  ]);
  const differences = ours.flatMap(({ path, outcome }, at) => {
    const expected = theirs[at]?.outcome ?? '';
    const isRight = expected.startsWith(UNIMPLEMENTED)
      ? !outcome.startsWith(UNAVAILABLE)
      : outcome === expected;
    return isRight ? [] : [`${path}\n  keelson ${outcome}\n  etcd    ${expected}`];
  });
  const uncalled = SERVICES.flatMap((service) => Object.values<{ path: string }>(service))
    .filter(({ path }) => !ours.some((line) => line.path === path))
    .map(({ path }) => `${path} was not called`);
  return [...differences, ...uncalled];
}
