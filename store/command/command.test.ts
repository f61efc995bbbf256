/**
 * Checks the command encoding against protobufjs, and that invalid input is rejected (S21, S25).
 */
import protobuf from 'protobufjs';
import t from 'tap';
import { loadProto } from '../../base/test-support/load-proto';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { ANONYMOUS, type AuthChange } from '../auth';
import type { Compare, Operation, Revision, Txn } from '../kv';
import {
  decodeCommand,
  encodeCommand,
  optimisticDeleteTxn,
  optimisticPutTxn,
  type Command,
  type CommandBody,
} from '.';

const root = loadProto('store/command/store.proto');
const commandType = root.lookupType('keelson.store.Command');

const requestId = { memberId: 'fedcba9876543210', incarnation: 3, counter: 2 ** 53 - 1 };
const key = utf8('/registry/pods/default/a');
const range = { start: utf8('a'), end: utf8('b') };
const toEnd = { start: utf8(''), end: undefined };
const LEASE = '7fffffffffffffff';

const compares: Compare[] = [
  { range: { key }, operator: 'equal', target: 'version', number: 0 },
  { range, operator: 'notEqual', target: 'createRevision', number: 7 },
  { range: toEnd, operator: 'greater', target: 'modRevision', number: 2 ** 53 - 1 },
  { range: { key }, operator: 'less', target: 'value', value: utf8('') },
  { range: { key }, operator: 'equal', target: 'leaseId', leaseId: LEASE },
];
const operations: Operation[] = [
  { kind: 'put', key, value: utf8('value'), leaseId: LEASE, withPrevious: true },
  { kind: 'put', key: utf8('k'), value: utf8(''), leaseId: NO_ID, withPrevious: false },
  {
    kind: 'put',
    key: utf8('i'),
    value: utf8(''),
    leaseId: NO_ID,
    withPrevious: false,
    ignoreValue: true,
    ignoreLease: true,
  },
  { kind: 'deleteRange', range: toEnd, withPrevious: true },
  { kind: 'deleteRange', range: { key }, withPrevious: false },
  {
    kind: 'range',
    range,
    revision: 0 as Revision,
    limit: 0,
    keysOnly: false,
    countOnly: false,
    selection: {
      sortBy: 'value',
      order: 'descending',
      minModRevision: 1 as Revision,
      maxModRevision: 2 as Revision,
      minCreateRevision: 3 as Revision,
      maxCreateRevision: (2 ** 53 - 1) as Revision,
    },
  },
  {
    kind: 'range',
    range,
    revision: 5 as Revision,
    limit: 10,
    keysOnly: true,
    countOnly: true,
  },
];
const txn: Txn = {
  compare: compares,
  success: [...operations, { kind: 'txn', txn: { compare: [], success: operations, failure: [] } }],
  failure: [{ kind: 'txn', txn: { compare: [], success: [], failure: [] } }],
};

const bodies: CommandBody[] = [
  { kind: 'put', key, value: utf8('v'), leaseId: LEASE, withPrevious: true },
  { kind: 'put', key, value: utf8(''), leaseId: NO_ID, withPrevious: false },
  { kind: 'deleteRange', range, withPrevious: true },
  { kind: 'deleteRange', range: toEnd, withPrevious: false },
  { kind: 'txn', txn },
  { kind: 'txn', txn: optimisticPutTxn(key, utf8('v'), 9 as Revision) },
  { kind: 'txn', txn: optimisticDeleteTxn(key, 0 as Revision) },
  { kind: 'compact', revision: 12 as Revision },
  { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 9_000_000_000 },
  { kind: 'leaseRevoke', leaseId: LEASE },
  { kind: 'leaseExpire', leaseIds: [LEASE, '0000000000000001'], term: 4 },
  { kind: 'leaseExpire', leaseIds: [], term: 4 },
  { kind: 'leaseCheckpoint', checkpoints: [{ leaseId: LEASE, remainingSeconds: 0 }], term: 4 },
  { kind: 'raiseRevision', from: 7 as Revision, revision: 1.8e15 as Revision },
  { kind: 'memberChange', members: [] },
  {
    kind: 'memberChange',
    members: [
      { memberId: LEASE, name: 'replica-4', address: '[::1]:2380' },
      { memberId: '00000000000000ff', name: 'é', address: '' },
    ],
  },
  { kind: 'memberMove', memberId: LEASE, address: 'host:1' },
  { kind: 'logId', memberId: LEASE, logId: 'fedcba9876543210', incarnation: 7 },
  { kind: 'alarm', isRaised: true, alarm: { kind: 'noSpace', memberId: LEASE } },
  { kind: 'alarm', isRaised: false, alarm: { kind: 'corrupt', memberId: LEASE } },
  ...authChanges().map((change) => ({ kind: 'auth', change }) as const),
];

function authChanges(): readonly AuthChange[] {
  const user = '\u{feff}é';
  const role = 'role';
  const passwordHash = '$2b$10$hash';
  return [
    { kind: 'enable', tokenSecret: 'secret' },
    { kind: 'disable' },
    { kind: 'userAdd', user, passwordHash },
    { kind: 'userAdd', user: '', passwordHash: '' },
    { kind: 'userDelete', user },
    { kind: 'userChangePassword', user, passwordHash },
    { kind: 'userGrantRole', user, role },
    { kind: 'userRevokeRole', user, role },
    { kind: 'roleAdd', role },
    { kind: 'roleDelete', role },
    { kind: 'roleGrantPermission', role, permission: { kind: 'read', range: { key } } },
    { kind: 'roleGrantPermission', role, permission: { kind: 'write', range } },
    { kind: 'roleGrantPermission', role, permission: { kind: 'readWrite', range: toEnd } },
    { kind: 'roleRevokePermission', role, range },
  ];
}

t.test('every command round-trips, and protobufjs encodes the same bytes', (t) => {
  for (const body of bodies) {
    const caller = body.kind === 'txn' ? { user: 'é', authRevision: 2 ** 53 - 1 } : ANONYMOUS;
    const command: Command = { ...body, requestId, ...(body.kind !== 'put' && { caller }) };
    const bytes = encodeCommand(command);
    t.same(decodeCommand(bytes), command, body.kind);
    const again = commandType.encode(commandType.decode(bytes)).finish();
    t.equal(Buffer.from(again).toString('hex'), Buffer.from(bytes).toString('hex'), body.kind);
  }
  t.end();
});

t.test('field numbers and types are those of the .proto', (t) => {
  const put: Command = { ...(bodies[0] as CommandBody), requestId };
  const read = commandType.toObject(commandType.decode(encodeCommand(put)), { longs: String });
  t.match(read, {
    requestId: { memberId: BigInt('0xfedcba9876543210').toString(), incarnation: '3' },
    put: { key: Buffer.from(key), value: Buffer.from('v'), withPrevious: true },
  });
  t.end();
});

t.test('a truncated command or one with unknown fields is rejected, not skipped', (t) => {
  const bytes = encodeCommand({ ...(bodies[0] as CommandBody), requestId });
  const unknownBody = Buffer.concat([bytes, Buffer.from([0x7a, 0])]);
  t.throws(() => decodeCommand(unknownBody), RangeError);
  t.throws(() => decodeCommand(new Uint8Array(0)), /body is missing/);
  for (let length = 1; length < bytes.length; length++) {
    t.throws(() => decodeCommand(bytes.subarray(0, length)), `cut at ${String(length)}`);
  }
  const unknownField = protobuf.Writer.create();
  unknownField.uint32(10).bytes(Buffer.from('0911223344556677881001', 'hex'));
  unknownField.uint32(18).bytes(Buffer.from('9a0600', 'hex'));
  t.throws(() => decodeCommand(unknownField.finish()), /unknown field 99/);
  t.end();
});

t.test('deeply nested transactions are rejected before the stack overflows', (t) => {
  let nested: Txn = { compare: [], success: [], failure: [] };
  for (let depth = 0; depth < 200; depth++) {
    nested = { compare: [], success: [{ kind: 'txn', txn: nested }], failure: [] };
  }
  const bytes = encodeCommand({ kind: 'txn', txn: nested, requestId });
  t.throws(() => decodeCommand(bytes), /nested too deep/);
  t.end();
});
