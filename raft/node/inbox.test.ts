/** Goal: no member's apply is outrun without bound (R111). Method: an inbox on a scripted core. */
import t from 'tap';
import { simpleConfState, type MemberId } from '../core';
import { RaftCluster } from '../test-support/raft-cluster';
import { Inbox } from './inbox';

const MIB = 1024 * 1024;
const from = 'b' as MemberId;

function scripted() {
  const stepped: string[] = [];
  const status = { commitIndex: 10, appliedIndex: 0 };
  const apply = { isBehind: true, confState: simpleConfState([from]) };
  const log = { dataBytes: 0, firstIndex: () => 1, lastIndex: () => 20 };
  const step = ({ name }: { name: string }) => stepped.push(name);
  const report = (name: string) => step({ name });
  const core = { status: () => status, step, reportDisconnected: report, reportTransit: report };
  const transit: { id: string }[] = [];
  const transport = { pollTransit: () => transit.splice(0) };
  const disk = { admits: () => true };
  const catchUp = { isPausing: false };
  const guard = { admits: () => true };
  const parts = { core, log, apply, disk, catchUp, guard, options: { transport } };
  const inbox = new Inbox({ ...parts, holdTicksMax: 2 } as never);
  const send = (name: string, kind: string, length = 1, term = 1) => {
    const items = [{ data: { length } }];
    inbox.receive([{ name, kind, from, term, proposals: items, entries: items } as never]);
  };
  return { inbox, stepped, status, apply, log, catchUp, send, transit };
}

t.test('N8 a frame in transit reaches the core, and is remembered across short gaps', (t) => {
  const { inbox, stepped, transit } = scripted();
  const afterTick = () => {
    inbox.tick();
    return inbox.isInTransit;
  };
  t.notOk(afterTick());
  transit.push({ id: from });
  t.same([afterTick(), afterTick(), afterTick()], [true, true, false]);
  t.same(stepped, [from]);
  t.end();
});

t.test('forwarded proposals wait for earlier commits, in order, and nothing else waits', (t) => {
  const { inbox, stepped, status, apply, send } = scripted();
  send('first', 'propose');
  apply.isBehind = false;
  status.commitIndex = 12;
  send('second', 'propose');
  send('beat', 'heartbeatResponse');
  inbox.applied(9);
  t.strictSame(stepped, ['beat']);
  inbox.applied(10);
  t.strictSame(stepped, ['beat', 'first']);
  inbox.applied(12);
  send('third', 'propose');
  t.strictSame(stepped, ['beat', 'first', 'second', 'third']);
  t.end();
});

t.test('their wait is bounded in time and in bytes (R111)', (t) => {
  const { inbox, stepped, send } = scripted();
  send('first', 'propose', 10 * MIB);
  send('second', 'propose', 10 * MIB);
  inbox.tick();
  t.strictSame(stepped, ['first']);
  inbox.tick();
  t.strictSame(stepped, ['first', 'second']);
  t.end();
});

t.test('forwarded proposals wait for the end of a pause (R112)', (t) => {
  const { inbox, stepped, status, apply, catchUp, send } = scripted();
  apply.isBehind = false;
  catchUp.isPausing = true;
  send('first', 'propose');
  inbox.applied((status.appliedIndex = 10));
  t.strictSame(stepped, []);
  catchUp.isPausing = false;
  inbox.tick();
  t.strictSame(stepped, ['first']);
  t.end();
});

t.test('appends wait in order while too much is committed and not applied', (t) => {
  const { inbox, stepped, status, log, send } = scripted();
  log.dataBytes = 200 * MIB;
  send('empty', 'appendEntries', 0);
  send('first', 'appendEntries', 16 * MIB - 5_000);
  send('probe', 'appendEntries', 0);
  send('beyond the bound', 'appendEntries');
  send('beat', 'heartbeat');
  inbox.applied((status.appliedIndex = 1));
  t.strictSame(stepped, ['empty', 'beat']);
  inbox.applied((status.appliedIndex = 5));
  t.strictSame(stepped.splice(0), ['empty', 'beat', 'first', 'probe']);
  status.commitIndex = 20;
  send('of the old leader', 'appendEntries');
  send('of the new leader', 'appendEntries', 0, 2);
  inbox.applied((status.appliedIndex = 20));
  t.strictSame(stepped, ['of the new leader']);
  t.end();
});

t.test('appends that wait are dropped once their leader seems lost', (t) => {
  const { inbox, stepped, status, log, send } = scripted();
  log.dataBytes = 200 * MIB;
  for (const lose of [() => send('vote', 'preVote'), () => inbox.disconnected(from)]) {
    status.appliedIndex = 0;
    send('waits', 'appendEntries');
    lose();
    inbox.applied((status.appliedIndex = 10));
  }
  t.strictSame(stepped, ['vote', from]);
  t.end();
});

t.test("a leader with a slow apply slows a follower's writer, and loses nothing", async (t) => {
  const cluster = new RaftCluster('slow leader', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.untilEqual();
  const follower = [...cluster.lives.values()].find((life) => life !== leader)!;
  leader.machine.workMs = 30;
  let lagMax = 0;
  for (let i = 0; i < 40; i++) {
    t.ok(await cluster.put(follower, `${i}`.padEnd(100_000)));
    const { commitIndex, appliedIndex } = leader.node.status();
    lagMax = Math.max(lagMax, commitIndex - appliedIndex);
  }
  t.ok(lagMax <= 8, `the leader was ${lagMax} entries behind`);
  t.equal((await cluster.untilEqual()).length, 40);
});
