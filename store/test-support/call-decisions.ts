/**
 * Which table decides whether each call is permitted (S51). A new call needs a row here.
 *
 * - `cluster`: the cluster's current users and roles, also on a member that lags.
 * - `member`: the member's own. The call works without a quorum, changes nothing, and shows only a
 *   state in which the caller was permitted.
 * - `none`: the call is open to all.
 */
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import * as etcd from '../etcd/proto';
import type { Revision } from '../kv';
import type { ClientBody } from '../wire/messages';
import { idOf } from './etcd-member';

export type Decider = 'cluster' | 'member' | 'none';
export type AnyMethod = etcd.Method<etcd.MethodKind, object, object>;

/** A key that the test stores, and its lease. */
export const STORED = { key: utf8('a/b'), leaseId: idOf(7) };

const { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch } = etcd;
const { key, leaseId } = STORED;
const name = utf8('a');
const memberId = idOf(99);
const revision = 0 as Revision;
const leader = { name, key, leaseId };
const peerUrls = ['http://127.0.0.1:1'];
const alarm = { alarm: etcd.ALARM_TYPES.NOSPACE, memberId };

/** The calls of the etcd API, over gRPC and as JSON. */
export const ETCD_CALLS: readonly (readonly [Decider, AnyMethod, object?])[] = [
  ['cluster', KV.range, { key }],
  ['cluster', KV.range, { key, rangeEnd: utf8('b') }],
  ['cluster', KV.range, { key, rangeEnd: utf8('b'), countOnly: true }],
  ['cluster', KV.range, { key, revision: 2 }],
  ['member', KV.range, { key, serializable: true }],
  ['cluster', KV.rangeStream, { key }],
  ['cluster', KV.put, { key }],
  ['cluster', KV.deleteRange, { key }],
  ['cluster', KV.txn, { success: [{ requestPut: { key } }] }],
  ['cluster', KV.txn, { success: [{ requestRange: { key } }] }],
  ['member', KV.txn, { success: [{ requestRange: { key, serializable: true } }] }],
  ['cluster', KV.compact, { revision: 1 }],
  ['member', Watch.watch, { createRequest: { key } }],
  ['cluster', Lease.grant, { ttl: 60 }],
  ['cluster', Lease.revoke, { leaseId }],
  ['cluster', Lease.keepAlive, { leaseId }],
  ['cluster', Lease.timeToLive, { leaseId }],
  ['cluster', Lease.timeToLive, { leaseId, keys: true }],
  ['cluster', Lease.leases],
  ['member', Cluster.memberList],
  ['cluster', Cluster.memberList, { linearizable: true }],
  ['cluster', Cluster.memberAdd, { peerUrls }],
  ['cluster', Cluster.memberRemove, { memberId }],
  ['cluster', Cluster.memberUpdate, { memberId, peerUrls }],
  ['cluster', Cluster.memberPromote, { memberId }],
  ['cluster', Maintenance.alarm],
  ['cluster', Maintenance.alarm, { ...alarm, action: etcd.ALARM_ACTIONS.ACTIVATE }],
  ['cluster', Maintenance.alarm, { ...alarm, action: etcd.ALARM_ACTIONS.DEACTIVATE }],
  ['member', Maintenance.status],
  ['cluster', Maintenance.defragment],
  ['member', Maintenance.hash],
  ['member', Maintenance.hashKv],
  ['member', Maintenance.downgrade],
  ['cluster', Maintenance.snapshot],
  ['cluster', Maintenance.moveLeader, { targetId: memberId }],
  ['cluster', Auth.authEnable],
  ['cluster', Auth.authDisable],
  ['none', Auth.authStatus],
  ['cluster', Auth.authenticate, { name: 'eve', password: 'old' }],
  ['cluster', Auth.userAdd, { name: 'adam', password: 'x' }],
  ['cluster', Auth.userGet, { name: 'root' }],
  ['cluster', Auth.userList],
  ['cluster', Auth.userDelete, { name: 'adam' }],
  ['cluster', Auth.userChangePassword, { name: 'root', password: 'x' }],
  ['cluster', Auth.userGrantRole, { user: 'root', role: 'r' }],
  ['cluster', Auth.userRevokeRole, { name: 'root', role: 'r' }],
  ['cluster', Auth.roleAdd, { name: 'r' }],
  ['cluster', Auth.roleGet, { role: 'r' }],
  ['cluster', Auth.roleList],
  ['cluster', Auth.roleDelete, { role: 'r' }],
  ['cluster', Auth.roleGrantPermission, { name: 'r', perm: { key } }],
  ['cluster', Auth.roleRevokePermission, { role: 'r', key }],
  ['cluster', Lock.lock, { name: key, leaseId }],
  ['cluster', Lock.unlock, { key }],
  ['cluster', Election.campaign, { name: key, leaseId }],
  ['cluster', Election.proclaim, { leader }],
  ['cluster', Election.leader, { name }],
  ['cluster', Election.observe, { name }],
  ['cluster', Election.resign, { leader }],
  ['none', Health.check],
  ['none', Health.watch],
];

const range = { start: key, end: undefined };
const read = { revision, seenRevision: revision, serializable: false };
const local = { ...read, serializable: true };
const page = { range, limit: 0, keysOnly: false, withCount: false, acceptsParts: true };
const filter = { noPuts: false, noDeletes: false, noPrevious: false };
const deletion = { kind: 'deleteRange', range, withPrevious: false } as const;
const bothWays = <T>(body: T) =>
  [false, true].map((atLeader) => ['cluster', { ...body, atLeader }] as const);

const NATIVE: {
  readonly [Body in ClientBody as Body['kind']]: readonly (readonly [
    Decider,
    Omit<Body, 'kind'>,
  ])[];
} = {
  get: [
    ['cluster', { key, read }],
    ['member', { key, read: local }],
  ],
  list: [
    ['cluster', { ...page, read }],
    ['member', { ...page, read: local }],
  ],
  count: [
    ['cluster', { range, read }],
    ['member', { range, read: local }],
  ],
  sizes: [false, true].map((isHistory) => ['member', { range, isHistory, startRevision: 0 }]),
  reach: [['cluster', {}]],
  leaseGrants: [['cluster', { leaseIds: [] }]],
  retainedList: [['cluster', { range, revision, limit: 1 }]],
  retainedEvents: [['cluster', { range, revision: 2 as Revision, sub: 0, noPuts: false }]],
  optimisticPut: [['cluster', { key, value: key, expectedModRevision: revision, leaseId }]],
  optimisticDelete: [['cluster', { key, expectedModRevision: revision }]],
  txn: [['cluster', { txn: { compare: [], success: [deletion], failure: [] } }]],
  compact: [['cluster', { revision }]],
  currentRevision: [['cluster', {}]],
  openSession: [['cluster', {}]],
  grantLease: [['cluster', { ttlSeconds: 60, leaseId: NO_ID }]],
  revokeLease: [['cluster', { leaseId }]],
  keepAliveLease: bothWays({ leaseId }),
  leaseTimeToLive: bothWays({ leaseId, withKeys: true }),
  leaseList: bothWays({}),
  watch: [['member', { range, startRevision: revision, filter, fragments: false }]],
  status: [['member', {}]],
  load: [['member', {}]],
  memberList: [
    ['member', {}],
    ['cluster', { ticketFor: memberId }],
  ],
  memberAdd: [['cluster', { memberId, name: 'added', address: '127.0.0.1:1' }]],
  memberPromote: [['cluster', { memberId }]],
  memberRemove: [['cluster', { memberId }]],
  memberMove: [['cluster', { memberId, address: '127.0.0.1:1' }]],
  transferLeadership: [['cluster', { targetId: memberId }]],
  openSnapshot: [false, true].flatMap((withSessions) => [
    ['cluster', { serializable: false, withSessions }],
    ['member', { serializable: true, withSessions }],
  ]),
  ping: [['none', {}]],
  // It never fails. The member's table decides whether the turn is granted.
  takeTurn: [],
  // It never fails, and leaves out the keys that the user may not write.
  claim: [],
  // These act only on their own connection, or on what an authorized call has opened there.
  logIn: [],
  endTurn: [],
  readSnapshot: [],
  cancelWatch: [],
  credit: [],
  progress: [],
};

/** The calls of the native protocol. The compiler demands each kind. */
export const NATIVE_CALLS = Object.entries(NATIVE).flatMap(([kind, rows]) =>
  rows.map(([decider, body]) => [decider, { kind, ...body } as ClientBody] as const),
);
