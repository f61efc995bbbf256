/** When a stalled client moves to its standby, row by row (S58). */
import t from 'tap';
import { reasonToMove, type ReplicaView } from './failover-rule';

function view(memberId: string, term: number, leaderId?: string, silentChecks = 0): ReplicaView {
  return { memberId, hasLeader: true, leaderView: { term, leaderId }, silentChecks };
}

const viewless = (replica: ReplicaView): ReplicaView => ({ ...replica, leaderView: undefined });

t.test('a client moves for a newer leader at once, and for silence later (S58)', (t) => {
  const rows: [string, ReplicaView, ReplicaView, number, string | undefined][] = [
    ['the leader was replaced', view('a', 1, 'a'), view('b', 2, 'c'), 8, 'stale'],
    ['an election is in progress', view('a', 1, 'a', 99), view('b', 2), 1, undefined],
    ['it was elected itself', view('a', 1, 'c'), view('b', 2, 'a'), 1, undefined],
    ['it has lost a live leader', view('a', 1), view('b', 1, 'c'), 1, 'stale'],
    ['the standby is outdated', view('a', 2), view('b', 1, 'c'), 1, undefined],
    ['a follower, briefly silent', view('a', 1, 'c', 3), view('b', 1, 'c'), 1, undefined],
    ['a silent follower', view('a', 1, 'c', 4), view('b', 1, 'c'), 1, 'silent'],
    ['the same after a move', view('a', 1, 'c', 7), view('b', 1, 'c'), 2, undefined],
    ['a slow leader', view('a', 1, 'a', 9), view('b', 1, 'a'), 1, undefined],
    ['an unreachable leader', view('a', 1, 'a', 10), view('b', 1, 'a'), 1, 'silent'],
    [
      'stores without elections',
      viewless(view('a', 1, 'a', 4)),
      viewless(view('b', 1, 'a')),
      1,
      'silent',
    ],
    [
      'long without a leader',
      { ...viewless(view('a', 1)), hasLeader: false },
      viewless(view('b', 1)),
      1,
      'stale',
    ],
  ];
  for (const [name, current, other, silenceFactor, reason] of rows) {
    t.equal(reasonToMove(current, other, silenceFactor), reason, name);
  }
  t.end();
});
