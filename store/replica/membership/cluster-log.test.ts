/** What a replica logs about its cluster, and how often. */
import t from 'tap';
import { nullLogger, type LogFields } from '../../../base/ports/logger';
import { ClusterLog, type ClusterView } from './cluster-log';

const member = (name: string) => ({ memberId: `id-${name}`, name, address: `${name}:1` });

function viewOf({ leader = 'a', term = 1, down = '', silent = '' }) {
  const members = ['a', 'b', 'c'].map((name) => ({ ...member(name), isActive: name !== silent }));
  const peers = members.slice(1).map(({ memberId, name, address }) => ({
    id: memberId,
    address,
    isConnected: !down.includes(name),
    reason: down.includes(name) ? 'ECONNREFUSED' : undefined,
  }));
  const leaderId = leader === '' ? undefined : `id-${leader}`;
  return { list: { memberId: 'id-a', leaderId, term, members }, peers } as unknown as ClusterView;
}

function setUp(configured = [member('a')]) {
  const lines: string[] = [];
  const write = (message: string, fields: LogFields = {}) =>
    lines.push(
      [message, ...Object.values(fields).filter((value) => value !== undefined)].join(' '),
    );
  const log = new ClusterLog({ ...nullLogger, info: write, warn: write }, configured);
  let nowMs = 0;
  const during = (seconds: number, state: Parameters<typeof viewOf>[0]) => {
    for (let i = 0; i < seconds; i++) log.observe({ ...viewOf(state), nowMs: (nowMs += 1000) });
    return lines.splice(0);
  };
  return { log, lines, during };
}

t.test('a quick failover logs only the new leader', (t) => {
  const { during } = setUp();
  t.same(during(600, { leader: 'b' }), ['leader changed b 1']);
  t.same(during(2, { leader: '', down: 'b' }), []);
  t.same(during(600, { leader: 'c', term: 2 }), ['leader changed c 2']);
  t.end();
});

t.test('an outage is logged at its start, every five minutes, and at its end', (t) => {
  const { during } = setUp();
  t.same(during(10, { leader: '', down: 'bc' }), [
    'peer is unreachable b b:1 ECONNREFUSED 2',
    'peer is unreachable c c:1 ECONNREFUSED 2',
    'no leader: cannot reach a quorum 1 b,c 2',
  ]);
  t.equal(during(3600, { leader: '', down: 'bc' }).length, 3 * 12);
  t.same(during(10, { term: 2, down: 'c' }), [
    'leader changed a 2',
    'peer is reachable b b:1 3610',
    'quorum is restored 2 c 3610',
  ]);
  t.end();
});

t.test('only the leader reports a connected peer that does not respond', (t) => {
  const { during } = setUp();
  t.same(during(10, { leader: 'b', silent: 'c' }), ['leader changed b 1']);
  t.match(during(10, { term: 2, silent: 'c' })[1], 'unreachable c c:1 no response to heartbeats');
  t.end();
});

t.test('a configured address that the membership overrides is reported', (t) => {
  const { log, lines } = setUp([member('a'), { ...member('b'), address: 'elsewhere:1' }]);
  log.checkAddresses(viewOf({}).list);
  t.equal(lines.length, 1);
  t.match(lines[0], /restore --members b b:1 elsewhere:1$/);
  t.end();
});
