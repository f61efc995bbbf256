/** Feeds the observers hand-written histories; each breach must be reported with its number. */
import t from 'tap';
import { Complaints } from './complaints';
import { ConfigurationObserver, doMeet, type SeenConfiguration } from './configuration-observer';
import { LeaseTimes } from './lease-times';
import { LogObserver } from './log-observer';
import { RaftObserver } from './raft-observer';

const A = '00000000000000a1';
const B = '00000000000000a2';
const C = '00000000000000a3';

interface HardState {
  readonly term: number;
  readonly vote?: string;
}

/** Encodes a batch: entries with these terms, starting at index `first`, then the seal. */
function batch(first: number, terms: readonly number[], state: HardState, last?: number): Buffer {
  const records = terms.map((term, i) => record({ type: 1, index: first + i, term }));
  const seal = Buffer.alloc(64);
  seal.writeBigUInt64LE(BigInt(last ?? first + terms.length - 1), 24);
  seal.writeBigUInt64LE(BigInt(terms.at(-1) ?? 0), 32);
  seal.writeBigUInt64LE(BigInt(state.term), 40);
  Buffer.from(state.vote ?? '0000000000000000', 'hex').copy(seal, 48);
  return Buffer.concat([...records, record({ type: 5, index: 0, term: 0, payload: seal })]);
}

function record(fields: {
  readonly type: number;
  readonly index: number;
  readonly term: number;
  readonly crc?: number;
  readonly payload?: Buffer;
}): Buffer {
  const { type, index, term, crc = index * 10 + term, payload = Buffer.alloc(0) } = fields;
  const header = Buffer.alloc(48);
  header[0] = type;
  header.writeUInt32LE(payload.length, 4);
  header.writeBigUInt64LE(BigInt(index), 8);
  header.writeBigUInt64LE(BigInt(term), 16);
  header.writeUInt32LE(crc, 36);
  return Buffer.concat([header, payload]);
}

type Story = (logs: LogObserver) => void;
const anyQuorum = (): boolean => true;
const vote = { kind: 'requestVoteResponse', from: A, to: B, term: 2, isGranted: true } as const;

function accepted(matchIndex: number): Parameters<LogObserver['sent']>[0] {
  const result = { kind: 'accepted', matchIndex };
  return { kind: 'appendEntriesResponse', from: A, to: B, term: 1, result };
}

const legal: readonly (readonly [name: string, story: Story])[] = [
  [
    'a vote and an acceptance after their sync',
    (logs) => {
      logs.synced(A, batch(1, [1, 1], { term: 2, vote: B }));
      logs.sent(vote);
      logs.sent(accepted(2));
    },
  ],
  [
    'entries that were not committed are replaced',
    (logs) => {
      logs.synced(A, batch(1, [1, 1], { term: 1 }));
      logs.synced(A, batch(2, [2], { term: 2 }));
      logs.applied(A, 2, 2, anyQuorum);
    },
  ],
  [
    'the last batch is copied at start',
    (logs) => {
      logs.synced(A, batch(1, [1, 1], { term: 1 }));
      logs.synced(A, batch(2, [1], { term: 1 }));
    },
  ],
];

const illegal: readonly (readonly [name: string, number: number, wanted: RegExp, story: Story])[] =
  [
    ['a vote before its sync', 5, /follow the sync/, (logs) => logs.sent(vote)],
    [
      'an acceptance before its sync',
      5,
      /follow the sync/,
      (logs) => {
        logs.synced(A, batch(1, [1], { term: 1 }));
        logs.sent(accepted(2));
      },
    ],
    [
      'two votes in a term, on one disk',
      1,
      /one vote per member and term/,
      (logs) => {
        logs.synced(A, batch(1, [], { term: 2, vote: B }));
        logs.synced(A, batch(1, [], { term: 2, vote: C }));
      },
    ],
    [
      'a term that falls',
      5,
      /term never falls/,
      (logs) => {
        logs.synced(A, batch(1, [], { term: 2 }));
        logs.synced(A, batch(1, [], { term: 1 }));
      },
    ],
    [
      'a durable end of the log that is gone',
      5,
      /durable state never regresses/,
      (logs) => {
        logs.synced(A, batch(1, [1, 1], { term: 1 }));
        logs.synced(A, batch(1, [1], { term: 1 }, 1));
      },
    ],
    [
      'a cut at a hole that forgets the end of the log',
      5,
      /durable state never regresses/,
      (logs) => {
        logs.synced(A, batch(1, [1, 1], { term: 1 }));
        logs.cut(A, { index: 1, term: 1 }, true);
      },
    ],
    [
      'the same entry after different ones',
      2,
      /logs match/,
      (logs) => {
        logs.synced(A, batch(1, [1, 2], { term: 2 }));
        logs.synced(B, batch(1, [2, 2], { term: 2 }));
      },
    ],
    [
      'a committed entry is cut off',
      3,
      /committed entries never differ/,
      (logs) => {
        logs.synced(A, batch(1, [1], { term: 1 }));
        logs.applied(A, 1, 1, anyQuorum);
        logs.synced(A, batch(1, [2], { term: 2 }));
      },
    ],
    [
      'two members apply different entries',
      3,
      /committed entries never differ/,
      (logs) => {
        logs.synced(A, batch(1, [1], { term: 1 }));
        logs.synced(B, batch(1, [2], { term: 2 }));
        logs.applied(A, 1, 1, anyQuorum);
        logs.applied(B, 1, 2, anyQuorum);
      },
    ],
    [
      'an entry is applied before it is durable',
      5,
      /only what is durable is applied/,
      (logs) => logs.applied(A, 1, 1, anyQuorum),
    ],
    [
      'an entry is committed without a quorum',
      4,
      /durable on a quorum/,
      (logs) => {
        logs.synced(A, batch(1, [1], { term: 1 }));
        logs.applied(A, 1, 1, (_, holds) => [A, B, C].filter(holds).length > 1);
      },
    ],
    [
      'a leader lacks a committed entry',
      2,
      /leader has every committed/,
      (logs) => {
        logs.synced(A, batch(1, [1], { term: 1 }));
        logs.applied(A, 1, 1, anyQuorum);
        logs.synced(B, batch(1, [2], { term: 2 }));
        logs.leads(B, 3);
      },
    ],
  ];

t.test('LogObserver accepts legal histories and reports each violation', (t) => {
  for (const [name, story] of legal) {
    const complaints = new Complaints();
    story(new LogObserver(complaints));
    t.strictSame(complaints.found, [], `legal: ${name}`);
  }
  for (const [name, number, wanted, story] of illegal) {
    const complaints = new Complaints();
    story(new LogObserver(complaints));
    t.match(complaints.violations[0]?.invariant, wanted, `rejected: ${name}`);
    t.equal(complaints.violations[0]?.number, number, `by its number: ${name}`);
  }
  t.end();
});

function voters(...ids: readonly string[]): SeenConfiguration {
  return { voters: ids, votersOutgoing: [], learners: [] };
}

t.test('ConfigurationObserver reports divergent and unsafe changes (R50, R53)', (t) => {
  t.ok(doMeet(voters('1', '2', '3'), voters('1', '2', '3', '4')), 'one more');
  t.notOk(doMeet(voters('1', '2', '3'), voters('1', '4', '5')), 'two replaced at once');
  const joint = { ...voters('1', '4', '5'), votersOutgoing: ['1', '2', '3'] };
  t.ok(doMeet(voters('1', '2', '3'), joint) && doMeet(joint, voters('1', '4', '5')), 'joint');
  const complaints = new Complaints();
  const observer = new ConfigurationObserver(complaints);
  observer.applied(A, 0, voters('1', '2', '3'));
  observer.applied(A, 7, voters('1', '2', '3', '4'));
  observer.applied(B, 7, voters('1', '2', '3', '4'));
  t.strictSame(complaints.found, []);
  observer.applied(C, 7, voters('1', '2', '3', '5'));
  observer.applied(A, 9, voters('1', '5', '6'));
  t.strictSame(
    complaints.violations.map(({ number }) => number),
    [6, 6],
    'another one at the same index; two steps at once',
  );
  t.ok(observer.mayCommit(8, (id) => ['1', '2', '3'].includes(id)));
  t.end();
});

t.test('RaftObserver reports violations in elections, applies and requests', (t) => {
  const complaints = new Complaints();
  const raft = new RaftObserver(complaints);
  raft.sent({ kind: 'heartbeat', from: A, to: B, term: 3 });
  raft.sent({ kind: 'heartbeat', from: B, to: A, term: 3 });
  raft.sent({ kind: 'requestVoteResponse', from: C, to: A, term: 3, isGranted: true });
  raft.sent({ kind: 'requestVoteResponse', from: C, to: B, term: 3, isGranted: true });
  raft.applied(A, [{ index: 1, term: 1 }], 'hash');
  raft.applied(A, [{ index: 3, term: 1 }], 'hash');
  raft.applied(B, [{ index: 1, term: 1 }], 'other hash');
  raft.requested(1, 'request');
  raft.requested(1, 'request');
  raft.requested(2, 'request');
  t.strictSame(
    complaints.violations.map(({ invariant }) => invariant),
    [
      'one leader per term',
      'one vote per member and term',
      'entries are applied once and in order',
      'equal state at an equal applied index',
      'a request is applied at most once',
    ],
  );
  t.end();
});

t.test('LeaseTimes reports early expiry and renewal of an unknown lease (S40 to S46)', (t) => {
  const complaints = new Complaints();
  const leases = new LeaseTimes(complaints);
  leases.granted('kept', 2);
  leases.renewed('kept', 1_000);
  leases.ended('kept', 3_000);
  t.strictSame(complaints.found, [], 'after its time');
  leases.granted('early', 2);
  leases.renewed('early', 1_000);
  leases.ended('early', 2_999);
  leases.granted('left', 2);
  t.strictSame(leases.running(), ['left']);
  leases.renewed('nobody', 0);
  t.strictSame(
    complaints.violations.map(({ invariant }) => invariant),
    ['a lease never expires early', 'a renewed lease exists'],
  );
  t.end();
});
