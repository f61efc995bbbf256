/** Random messages of the wire, of every kind, for tests of its codec. */
import fc from 'fast-check';
import { NO_ID } from '../../base/encoding/hex-id';
import type {
  Compare,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  Selection,
  Txn,
} from '../kv';
import type { ClientBody, ServerBody } from '../wire/messages';

const bytes = fc
  .oneof(fc.uint8Array({ maxLength: 8 }), fc.uint8Array({ minLength: 120, maxLength: 300 }))
  .map((each) => Uint8Array.from(each));
/** Counters, small ones most. */
export const number = fc.oneof(fc.nat(200), fc.maxSafeNat(), fc.constant(Number.MAX_SAFE_INTEGER));
const revision = number as fc.Arbitrary<Revision>;
const id = fc.oneof(
  fc.constant(NO_ID),
  fc.constant('7fffffffffffffff'),
  fc.constant('0020000000000001'),
  fc.uint8Array({ minLength: 8, maxLength: 8 }).map((each) => Buffer.from(each).toString('hex')),
);
const optionalId = fc.constantFrom(undefined, '00000000000000ab');
const flag = fc.boolean();
const text = fc.string({ maxLength: 20 });
const range = fc.record({ start: bytes, end: fc.option(bytes, { nil: undefined }) });
const read = fc.record({ revision, serializable: flag, seenRevision: revision });
const bound = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }) as fc.Arbitrary<Revision>;
const selection = fc.record(
  {
    sortBy: fc.constantFrom('key', 'version', 'createRevision', 'modRevision', 'value'),
    order: fc.constantFrom('ascending', 'descending'),
    minModRevision: bound,
    maxModRevision: bound,
    minCreateRevision: bound,
    maxCreateRevision: bound,
  },
  { requiredKeys: [] },
) as fc.Arbitrary<Selection>;
/** Optional flags, which are either true or absent. */
const ignored = fc.constantFrom(
  {},
  { ignoreValue: true },
  { ignoreLease: true },
  { ignoreValue: true, ignoreLease: true },
);
const keyValue: fc.Arbitrary<KeyValue> = fc.record({
  key: bytes,
  value: bytes,
  createRevision: revision,
  modRevision: revision,
  version: number,
  leaseId: id,
});
const optionalPair = fc.option(keyValue, { nil: undefined });
const pairs = fc.array(keyValue, { maxLength: 4 });

const target = fc.oneof(range, fc.record({ key: bytes }));
const operator = fc.constantFrom('equal', 'notEqual', 'greater', 'less' as const);
const compare = fc.oneof(
  fc.record({
    range: target,
    operator,
    target: fc.constantFrom('version', 'createRevision', 'modRevision' as const),
    number,
  }),
  fc.record({ range: target, operator, target: fc.constant('value' as const), value: bytes }),
  fc.record({ range: target, operator, target: fc.constant('leaseId' as const), leaseId: id }),
) as fc.Arbitrary<Compare>;
const { txn } = fc.letrec<{ txn: Txn; operation: Operation }>((tie) => ({
  operation: fc.oneof(
    { maxDepth: 3, depthIdentifier: 'txn' },
    fc
      .record({
        kind: fc.constant('put' as const),
        key: bytes,
        value: bytes,
        leaseId: id,
        withPrevious: flag,
      })
      .chain((put) => ignored.map((flags) => ({ ...put, ...flags }))),
    fc.record({ kind: fc.constant('deleteRange' as const), range: target, withPrevious: flag }),
    fc.record(
      {
        kind: fc.constant('range' as const),
        range: target,
        revision,
        limit: number,
        keysOnly: flag,
        countOnly: flag,
        selection,
      },
      { requiredKeys: ['kind', 'range', 'revision', 'limit', 'keysOnly', 'countOnly'] },
    ),
    fc.record({ kind: fc.constant('txn' as const), txn: tie('txn') }),
  ),
  txn: fc.record({
    compare: fc.array(compare, { maxLength: 2 }),
    success: fc.array(tie('operation'), { maxLength: 3 }),
    failure: fc.array(tie('operation'), { maxLength: 2 }),
  }),
}));
const operationResult = fc.oneof(
  fc.record({ kind: fc.constant('put' as const), previous: optionalPair }),
  fc.record({ kind: fc.constant('deleteRange' as const), deleted: number, previous: pairs }),
  fc.record({
    kind: fc.constant('range' as const),
    keyValues: pairs,
    more: flag,
    count: number,
  }),
) as fc.Arbitrary<OperationResult>;
const innerResult = fc.record({
  revision,
  succeeded: flag,
  results: fc.array(operationResult, { maxLength: 3 }),
});
const txnResult = fc.record({
  revision,
  succeeded: flag,
  results: fc.array(
    fc.oneof(
      operationResult,
      fc.record({ kind: fc.constant('txn' as const), result: innerResult }),
    ),
    { maxLength: 3 },
  ),
});

function kind<Kind extends string>(name: Kind): fc.Arbitrary<Kind> {
  return fc.constant(name);
}

/** Random client messages. */
export const clientBody = fc.oneof(
  fc.record({ kind: kind('get'), key: bytes, read }),
  fc.record(
    {
      kind: kind('list'),
      range,
      read,
      limit: number,
      keysOnly: flag,
      withCount: flag,
      acceptsParts: flag,
      selection,
    },
    { requiredKeys: ['kind', 'range', 'read', 'limit', 'keysOnly', 'withCount'] },
  ),
  fc.record({ kind: kind('count'), range, read }),
  fc.record({
    kind: kind('optimisticPut'),
    key: bytes,
    value: bytes,
    expectedModRevision: revision,
    leaseId: id,
  }),
  fc.record({ kind: kind('optimisticDelete'), key: bytes, expectedModRevision: revision }),
  fc.record({ kind: kind('txn'), txn }),
  fc.record({ kind: kind('txn'), txn, turnId: fc.nat() }),
  fc.record({ kind: kind('compact'), revision }),
  fc.record({ kind: kind('currentRevision') }),
  fc.record({ kind: kind('openSession') }),
  fc.record({ kind: kind('grantLease'), ttlSeconds: number, leaseId: id }),
  fc.record({ kind: kind('revokeLease'), leaseId: id }),
  fc.record({ kind: kind('keepAliveLease'), leaseId: id, atLeader: flag }),
  fc.record({ kind: kind('leaseTimeToLive'), leaseId: id, withKeys: flag, atLeader: flag }),
  fc.record({ kind: kind('leaseList'), atLeader: flag }),
  fc.record({ kind: kind('status') }),
  fc.record({ kind: kind('ping') }),
  fc.record({ kind: kind('takeTurn'), key: bytes, otherKeys: fc.array(bytes, { maxLength: 3 }) }),
  fc.record({ kind: kind('claim'), keys: fc.array(bytes, { maxLength: 3 }), holdMs: fc.nat() }),
  fc.record({
    kind: kind('claim'),
    keys: fc.array(bytes, { maxLength: 3 }),
    readKeys: fc.array(bytes, { minLength: 1, maxLength: 3 }),
    holdMs: fc.nat(),
  }),
  fc.record({ kind: kind('endTurn') }),
  fc.record({
    kind: kind('watch'),
    range,
    startRevision: revision,
    filter: fc.record({ noPuts: flag, noDeletes: flag, noPrevious: flag }),
    fragments: flag,
  }),
  fc.record({ kind: kind('cancelWatch') }),
  fc.record({ kind: kind('credit'), bytes: number }),
  fc.record({ kind: kind('progress'), watchIds: fc.array(number, { maxLength: 40 }) }),
  fc.record({ kind: kind('transferLeadership'), targetId: optionalId }),
  fc.record({ kind: kind('memberList') }),
  fc.record({ kind: kind('memberAdd'), memberId: id, name: text, address: text }),
  fc.record({ kind: kind('memberPromote'), memberId: id }),
  fc.record({ kind: kind('memberRemove'), memberId: id }),
  fc.record({ kind: kind('memberMove'), memberId: id, address: text }),
  fc.record({ kind: kind('openSnapshot'), serializable: flag }),
  fc.record({ kind: kind('readSnapshot') }),
  fc.record({ kind: kind('load') }),
  fc.record({ kind: kind('reach') }),
  fc.record({ kind: kind('retainedList'), range, revision, limit: number }),
  fc.record({ kind: kind('retainedEvents'), range, revision, sub: fc.nat(), noPuts: fc.boolean() }),
  fc.record({ kind: kind('sizes'), range, isHistory: flag, startRevision: number }),
  fc.record({ kind: kind('sizes'), range, isHistory: flag, startRevision: number, revision }),
) as fc.Arbitrary<ClientBody>;

const event = fc.record({
  kind: fc.constantFrom('put', 'delete' as const),
  keyValue,
  previous: optionalPair,
});

const failure = fc.record({
  code: text,
  message: text,
  details: fc.dictionary(fc.stringMatching(/^[a-z]{1,8}$/), fc.oneof(text, number), {
    maxKeys: 3,
    noNullPrototype: true,
  }),
});
/** Random server messages. */
export const serverBody = fc.oneof(
  fc.record({
    kind: kind('hello'),
    protocolVersion: fc.nat(5),
    clusterId: id,
    memberId: id,
    hasLeader: flag,
  }),
  fc.record({ kind: kind('health'), hasLeader: flag }),
  fc.record({
    kind: kind('health'),
    hasLeader: flag,
    leaderView: fc.record({ term: fc.nat(), leaderId: fc.option(id, { nil: undefined }) }),
  }),
  fc.record({
    kind: kind('session'),
    session: fc.record({ sessionId: fc.nat(), token: fc.nat() }),
  }),
  fc.record({ kind: kind('failure'), failure }),
  fc.record({ kind: kind('get'), revision, keyValue: optionalPair }),
  fc.record({
    kind: kind('list'),
    revision,
    keyValues: pairs,
    more: flag,
    count: fc.option(number, { nil: undefined }),
  }),
  fc.record({ kind: kind('listPart'), offset: number, keyValues: pairs }),
  fc.record({
    kind: kind('resultPart'),
    operation: fc.nat(),
    keyValues: pairs,
    keys: fc.array(bytes, { maxLength: 3 }),
  }),
  fc.record({ kind: kind('count'), revision, count: number }),
  fc.record({ kind: kind('optimistic'), revision, succeeded: flag, keyValue: optionalPair }),
  fc.record({ kind: kind('txn'), result: txnResult }),
  fc.record({ kind: kind('revision'), revision }),
  fc.record({ kind: kind('lease'), revision, leaseId: id, ttlSeconds: number }),
  fc.record({
    kind: kind('leaseTimeToLive'),
    lease: fc.record({
      revision,
      leaseId: id,
      ttlSeconds: number,
      remainingSeconds: fc.oneof(fc.constant(-1), number),
      keys: fc.array(bytes, { maxLength: 3 }),
    }),
  }),
  fc.record({
    kind: kind('leaseList'),
    list: fc.record({ revision, leaseIds: fc.array(id, { maxLength: 3 }) }),
  }),
  fc.record({
    kind: kind('status'),
    status: fc.record({
      name: text,
      memberId: id,
      clusterId: id,
      role: fc.constantFrom(
        'follower',
        'preCandidate',
        'candidate',
        'leader',
        'learner',
        'rebuilding',
      ),
      leaderId: fc.oneof(fc.constant(undefined), fc.constant('00000000000000ab')),
      term: number,
      commitIndex: number,
      appliedIndex: number,
      revision: number,
      databaseBytes: number,
      address: text,
      alarms: fc.array(fc.record({ kind: fc.constantFrom('noSpace', 'corrupt'), memberId: id })),
      rebuiltMs: number,
    }),
  }),
  fc.record({ kind: kind('pong') }),
  fc.record({ kind: kind('turn'), isGranted: fc.boolean() }),
  fc.record({ kind: kind('gaveWay') }),
  fc.record({ kind: kind('watchStarted'), startRevision: revision }),
  fc.record({
    kind: kind('events'),
    revision,
    events: fc.array(event, { maxLength: 4 }),
    more: flag,
    watchIds: fc.array(number, { maxLength: 40 }),
  }),
  fc.record({ kind: kind('progress'), revision, watchIds: fc.array(number, { maxLength: 40 }) }),
  fc.record({ kind: kind('watchEnded'), failure: fc.option(failure, { nil: undefined }) }),
  fc.record({
    kind: kind('transfer'),
    result: fc.record({
      reason: fc.constantFrom(undefined, 'notLeader', 'noTarget', 'busy', 'timeout', 'stopped'),
      leaderId: optionalId,
      term: number,
    }),
  }),
  fc.record({ kind: kind('goodbye') }),
  fc.record({
    kind: kind('sizes'),
    compactRevision: number,
    versions: fc.array(
      fc.record({ key: bytes, valueBytes: number, version: number, endRevision: number }),
    ),
    next: fc.option(fc.record({ start: bytes, startRevision: number }), { nil: undefined }),
  }),
  fc.record({
    kind: kind('reach'),
    retainedRevision: revision,
    eventsRevision: revision,
    periods: fc.array(fc.record({ revision: number, timeMs: number })),
    nowMs: number,
  }),
  fc.record({
    kind: kind('retainedEvents'),
    events: fc.array(event, { maxLength: 3 }),
    next: fc.record({ revision, sub: fc.nat() }),
  }),
  fc.record({ kind: kind('snapshot'), revision, bytes }),
  fc.record({
    kind: kind('members'),
    list: fc.record({
      memberId: id,
      leaderId: optionalId,
      term: number,
      lastIndex: number,
      members: fc.array(
        fc.record({
          memberId: id,
          name: text,
          address: text,
          role: fc.constantFrom('voter', 'learner', 'leaving'),
          logId: optionalId,
          matchIndex: fc.option(number, { nil: undefined }),
          isSnapshotting: flag,
          isActive: flag,
        }),
        { maxLength: 4 },
      ),
    }),
  }),
) as fc.Arbitrary<ServerBody>;
