/** What `keelson status` says of alarms; its table is a test of real processes. */
import t from 'tap';
import { foundingConflicts, isServed } from '../../../admin/status';
import { runningClusterId } from '../../../admin/successor';
import type { Alarm, MemberStatus } from '../../../store';
import type { EndpointStatus } from '../../../store/wire';
import { alarmLines, backupLines, formatLines, lagOf, undeleteLines } from './status';

function answer(name: string, memberId: string, alarms: readonly Alarm[]): EndpointStatus {
  const figures = {
    term: 1,
    commitIndex: 1,
    appliedIndex: 1,
    revision: 1,
    databaseBytes: 1,
    rebuiltMs: 0,
  };
  const who = { name, memberId, clusterId: '00000000000000c1', address: 'a:1' };
  const status: MemberStatus = {
    ...who,
    ...figures,
    role: 'follower',
    leaderId: undefined,
    alarms,
  };
  return { address: 'a:1', reachable: true, status };
}

t.test('each alarm is one sentence, by the name of its member', (t) => {
  const [one, two, lost] = ['0a', '0b', '0c'].map((id) => id.padStart(16, '0')) as [
    string,
    string,
    string,
  ];
  const alarms: Alarm[] = [
    { kind: 'noSpace', memberId: two },
    { kind: 'noSpace', memberId: lost },
    { kind: 'corrupt', memberId: one },
    { kind: 'corrupt', memberId: two },
  ];
  const unreachable = { address: 'c:1', reachable: false, reason: 'gone' } as const;
  const lines = alarmLines([answer('r1', one, alarms), answer('r2', two, alarms), unreachable]);
  t.equal(lines.length, 3);
  t.match(lines, [
    /^ALARM: NOSPACE: r2 exceeded its quota/,
    new RegExp(lost),
    /state hashes differ/,
  ]);
  t.same(alarmLines([answer('r1', one, []), unreachable]), []);
  const full = answer('r2', two, alarms.slice(0, 1));
  const status = { ...(full.reachable && full.status), indexCause: 'its index is large' };
  t.match(alarmLines([{ ...full, status } as typeof full]), [
    /^ALARM: NOSPACE: r2 is short of memory: its index is large; delete keys/,
  ]);
  t.end();
});

t.test('the store is served if a member knows a leader, whatever the others report', (t) => {
  const lost = { address: 'c:1', reachable: false, reason: 'gone' } as const;
  const leaderId = '000000000000000a';
  const voter = (leader?: string): EndpointStatus => {
    const each = answer('r1', leaderId, []);
    return each.reachable ? { ...each, status: { ...each.status, leaderId: leader } } : each;
  };
  t.ok(isServed([voter(leaderId), lost, lost]), 'the others may be learners');
  t.notOk(isServed([voter(), voter(), lost, lost]), 'half of the voters are no majority');
  t.notOk(isServed([lost]));
  t.end();
});

t.test('undelete reaches as far as the members that have a leader', (t) => {
  const member = (undeleteFromMs: number, leaderId?: string): EndpointStatus => {
    const each = answer('r1', '000000000000000a', []);
    return each.reachable
      ? { ...each, status: { ...each.status, leaderId, undeleteFromMs } }
      : each;
  };
  t.same(undeleteLines([member(0), member(2000, 'a'), member(1000, 'a')]), [
    'Undelete reaches back to 1970-01-01T00:00:01.000Z',
  ]);
  t.end();
});

t.test('replicas with the same backups share a line', (t) => {
  const settings = { directory: '/b', intervalSeconds: 60, keep: 2, failuresTotal: 0 };
  const good = {
    ...settings,
    latest: { file: '/b/1', time: '2027-01-01T10:00:00Z', bytes: 1 },
    failure: null,
  };
  const bad = { ...settings, latest: null, failure: { time: '11:00', message: 'ENOSPC' } };
  const rows = [good, bad, null, good].map((backups, i) => ({ name: `r${i}`, backups }));
  t.same(backupLines(rows, Date.parse('2027-01-01T13:20:00Z')), [
    'Backups of r0, r3: latest is /b/1, 3h20m old',
    'Backups of r1: FAILED at 11:00: ENOSPC; none yet in /b',
    'Backups of r2: none reported, unlike the others. Check that it runs with --backup-dir',
  ]);
  const without = { name: 'r4', backups: null };
  t.same(backupLines([without], 0), [], 'no member takes backups');
  t.equal(backupLines([...rows.slice(0, 1), { ...without, reason: 'down' }], 0).length, 1);
  t.match(backupLines(rows, 0)[0], ', 0s old', "on a clock behind the machine's");
  t.end();
});

t.test('members with the same format share a line (S60)', (t) => {
  const format = { version: 5, oldestRelease: '0.10.0' };
  const rows = [
    { name: 'r1', format },
    { name: 'r2', format: { version: 6, oldestRelease: '0.12.0' } },
    { name: 'r3', format },
    { name: 'rebuilding', format: null },
  ];
  t.strictSame(formatLines(rows), [
    'Format of r1, r3: 5; opens with keelson 0.10.0 or newer',
    'Format of r2: 6; opens with keelson 0.12.0 or newer',
  ]);
  t.end();
});

t.test("a member's lag counts from the highest commit that any member knows", (t) => {
  const at = (commitIndex: number, appliedIndex: number): EndpointStatus => {
    const { status } = answer('a', '', []) as Extract<EndpointStatus, { reachable: true }>;
    return { address: 'a:1', reachable: true, status: { ...status, commitIndex, appliedIndex } };
  };
  const all = [at(90, 88), at(40, 30), { address: 'c:1', reachable: false, reason: '' } as const];
  t.strictSame(
    all.map((each) => lagOf(each, all)),
    [2, 60, null],
  );
  t.end();
});

t.test('members of different clusters or foundings are conflicts (S69)', (t) => {
  const member = (name: string, logs: string[], changes: Partial<MemberStatus> = {}) => {
    const response = answer(name, name, []);
    const founding = { logs, keys: 2, conflicts: [] };
    return {
      ...response,
      ...(response.reachable && { status: { ...response.status, founding, ...changes } }),
    };
  };
  const beside = (other: EndpointStatus) => foundingConflicts([member('a', ['a=1', 'b=1']), other]);
  t.strictSame(beside(member('b', ['b=1'])), []);
  t.strictSame(beside(answer('b', 'b', [])), [], 'a member that reports no founding');
  t.strictSame(beside(member('b', ['b=2'], { role: 'empty' })), [], 'a member that heals');
  t.strictSame(beside(member('b', ['b=2'], { revision: 9 })), [
    'a and b belong to different foundings of this cluster: a is at revision 1 with 2 keys, and ' +
      'b is at revision 9 with 2 keys',
  ]);
  t.match(beside(member('b', [], { clusterId: 'other' })), [/different clusters/]);
  const founding = { logs: [], conflicts: ['an unlisted member'] };
  t.strictSame(beside(member('b', [], { founding })), ['an unlisted member']);
  t.end();
});

t.test('the machines run the cluster that has a leader, or else the only one', (t) => {
  const of = (clusterId: string, changes: Partial<MemberStatus> = {}): EndpointStatus => {
    const each = answer('a', 'a', []);
    return each.reachable ? { ...each, status: { ...each.status, clusterId, ...changes } } : each;
  };
  const led = { leaderId: 'a' };
  t.equal(runningClusterId([of('old'), of('new', led)]), 'new');
  t.equal(runningClusterId([of('new'), of('', { role: 'empty' })]), 'new');
  t.equal(runningClusterId([of('old'), of('new')]), undefined);
  t.equal(runningClusterId([of('old', led), of('new', led)]), undefined);
  t.equal(runningClusterId([{ address: 'c:1', reachable: false, reason: '' }]), undefined);
  t.end();
});
