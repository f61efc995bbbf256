/** Alarms that are raised through the etcd API, and the requests that pass them. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { idOf, SERVED, withEtcd } from '../../test-support/etcd-member';
import { ALARM_ACTIONS, ALARM_TYPES, KV, Maintenance } from '../proto';

t.test('an alarm can be raised, for any member ID', async (t) => {
  const { caller } = await withEtcd(t);
  const { ACTIVATE, DEACTIVATE } = ALARM_ACTIONS;
  for (const [alarm, memberId, details] of [
    [ALARM_TYPES.NOSPACE, SERVED.memberId, /database space exceeded/],
    [ALARM_TYPES.NOSPACE, NO_ID, /database space exceeded/],
    [ALARM_TYPES.NOSPACE, 'ffffffffffffffff', /database space exceeded/],
    [ALARM_TYPES.CORRUPT, idOf(123), /corrupt cluster/],
  ] as const) {
    const change = async (action: number): Promise<unknown> =>
      (await caller.ask(Maintenance.alarm, { action, alarm, memberId })).alarms;
    for (const action of [ACTIVATE, ALARM_ACTIONS.GET])
      t.same(await change(action), [{ memberId, alarm }]);
    await t.rejects(caller.ask(KV.put, { key: utf8('a') }), details);
    t.same(await change(DEACTIVATE), [{ memberId, alarm }]);
    await t.resolves(caller.ask(KV.put, { key: utf8('a') }));
  }
  t.same((await caller.ask(Maintenance.alarm, { action: ACTIVATE })).alarms, [], 'of no type');
});

t.test('a transaction of serializable ranges is served from the local state', async (t) => {
  const { caller } = await withEtcd(t);
  const key = utf8('a');
  await caller.ask(KV.put, { key });
  // This alarm rejects exactly the reads that need the other members.
  const alarm = { action: ALARM_ACTIONS.ACTIVATE, alarm: ALARM_TYPES.CORRUPT };
  await caller.ask(Maintenance.alarm, alarm);
  const local = { requestRange: { key, serializable: true } };
  t.match(await caller.ask(KV.txn, { compare: [{ key }], success: [local], failure: [local] }), {
    responses: [{ responseRange: { count: 1 } }],
  });
  for (const request of [
    { success: [local], failure: [{ requestRange: { key } }] },
    { success: [local, { requestPut: { key } }] },
    { compare: [{ key }] },
  ]) {
    await t.rejects(caller.ask(KV.txn, request), /corrupt cluster/);
  }
});
