/** Each finding beside the healthy behaviour that resembles it, on hand-made sightings. */
import t from 'tap';
import type { Revision } from '../../kv';
import { COMPACTED, OVERLOADED, Scene, TIMEOUT } from './test-support';

type Cases = Record<string, (s: Scene) => void>;

/** Runs each case with a change before its response, and after it. */
function check(expected: readonly string[], cases: Cases): void {
  for (const [name, play] of Object.entries(cases)) {
    void t.test(`${expected[0]?.split(' ')[0] ?? 'no finding'}: ${name}`, (t) => {
      for (const first of ['change', 'response'] as const) {
        const scene = new Scene(first);
        play(scene);
        t.strictSame(scene.found(), expected);
      }
      t.end();
    });
  }
}

function repeat(count: number, step: (i: number) => void): void {
  for (let i = 0; i < count; i++) step(i);
}

void t.test('the oldest key of a queue holds its lock', (t) => {
  const s = new Scene();
  const leaseId = s.enqueue('a', 'lock');
  s.enqueue('b', 'lock');
  const key = 'lock/a001';
  t.strictSame(s.detectors.locks(), [{ client: 'a', name: 'lock', key, leaseId, ttlSeconds: 5 }]);
  s.expire(leaseId);
  t.strictSame(s.holders(), ['b lock']);
  s.see({ kind: 'changes-lost', revision: 9 as Revision });
  t.strictSame(s.holders(), [], 'after lost changes, nothing is known');
  t.end();
});

void t.test('shared Web Locks are held together, and do not overtake', (t) => {
  const s = new Scene();
  const leases = ['shared', 'shared', 'exclusive', 'shared'].map((mode, i) =>
    s.enqueue(`c${i}`, `/web-locks/x/${mode}`),
  );
  t.strictSame(s.holders(), ['c0 /web-locks/x', 'c1 /web-locks/x']);
  for (const leaseId of leases.slice(0, 2)) s.expire(leaseId);
  t.strictSame(s.holders(), ['c2 /web-locks/x']);
  t.end();
});

void t.test('a leased key is a lock only if clients contend for it', (t) => {
  const s = new Scene();
  for (const client of ['a', 'b']) {
    const leaseId = s.grant(client);
    const key = `services/${leaseId.slice(-4)}`;
    s.put(client, key, 'address', { leaseId, ifAbsent: true });
    s.put(client, 'last-seen', client, { leaseId });
    s.read(client, 'services/');
  }
  s.put('a', 'mutex', '', { leaseId: s.grant('a'), ifAbsent: true });
  t.strictSame(s.holders(), []);
  s.send('b', 'mutex', '', { leaseId: s.grant('b'), ifAbsent: true })('lost');
  t.strictSame(s.holders(), ['a mutex']);
  t.end();
});

/** Both contend, `a` writes `n` and loses the lock, and `b` writes `n`. Returns a's lease. */
function takeOver(s: Scene, meanwhile?: () => void): string {
  const leaseId = s.enqueue('a', 'lock');
  s.enqueue('b', 'lock');
  s.put('a', 'n', '1');
  meanwhile?.();
  s.expire(leaseId);
  s.put('b', 'n', '2');
  return leaseId;
}

check(['write-without-lock a n'], {
  'a put after the loss': (s) => (takeOver(s), s.put('a', 'n', '2')),
  'a delete after the loss': (s) => (takeOver(s), s.delete('a', 'n')),
  'a key that a test has seeded': (s) => {
    repeat(2, () => s.put('test', 'n', '0'));
    takeOver(s);
    s.put('a', 'n', '3');
  },
  'a release that came too late': (s) => (s.revoke('a', takeOver(s)), s.put('a', 'n', '3')),
  'a client that waits for the lock again': (s) => {
    takeOver(s);
    s.enqueue('a', 'lock');
    s.put('a', 'n', '3');
  },
  'a write that was sent under the lock': (s) => {
    let arrive = (): void => undefined;
    takeOver(s, () => (arrive = s.send('a', 'n', '9')));
    s.revoke('a', s.enqueue('a', 'other'));
    arrive();
  },
  'a client that has used another lock meanwhile': (s) => {
    takeOver(s);
    s.revoke('a', s.enqueue('a', 'other'));
    s.put('a', 'n', '3');
  },
  'a write whose member died': (s) => (takeOver(s), s.put('a', 'n', '3', { dies: true })),
  'a hand-made lock': (s) => {
    const leaseId = s.grant('a');
    s.put('a', 'mutex', '', { leaseId, ifAbsent: true });
    s.expire(leaseId);
    s.put('a', 'n', '1');
    s.put('b', 'mutex', '', { leaseId: s.grant('b'), ifAbsent: true });
    s.put('b', 'n', '1');
  },
});

check(['write-without-lock a log/3'], {
  'a new key of a family': (s) => {
    takeOver(s);
    s.put('b', 'log/2', 'paid 17');
    s.put('a', 'log/3', 'paid 18');
  },
});

check([], {
  'a fenced write': (s) => (takeOver(s), s.put('a', 'n', '3', { if: 'epoch' })),
  'a write that fails': (s) => (takeOver(s), s.send('a', 'n', '3')(OVERLOADED)),
  'a key that a waiter writes too': (s) => {
    takeOver(s, () => s.put('b', 'n', '0'));
    s.put('a', 'n', '3');
  },
  'a key that later turns out to need no lock': (s) => {
    takeOver(s);
    s.put('a', 'n', '3');
    s.enqueue('c', 'lock');
    s.put('c', 'n', '4');
  },
  'a write after a release': (s) => {
    const leaseId = s.enqueue('a', 'lock');
    s.enqueue('b', 'lock');
    s.revoke('a', leaseId);
    s.put('b', 'n', '1');
    s.put('a', 'n', '2');
  },
  'a write after the key was deleted by its holder': (s) => {
    s.enqueue('a', 'lock');
    s.enqueue('b', 'lock');
    s.delete('a', 'lock/a001');
    s.put('b', 'n', '1');
    s.put('a', 'n', '2');
  },
  'a write after the lock was acquired again': (s) => {
    s.expire(s.enqueue('a', 'lock'));
    const leaseId = s.enqueue('b', 'lock');
    s.put('b', 'n', '1');
    s.revoke('b', leaseId);
    s.enqueue('a', 'lock');
    s.put('a', 'n', '2');
  },
  'a write under the lock of the next job': (s) => {
    takeOver(s);
    s.enqueue('a', 'other');
    s.put('a', 'n', '3');
  },
  'a write without the lock, after it was acquired again and released': (s) => {
    s.expire(s.enqueue('a', 'lock'));
    s.revoke('a', s.enqueue('a', 'lock'));
    s.enqueue('b', 'lock');
    s.put('b', 'n', '1');
    s.put('a', 'n', '2');
  },
  'a client that notes its loss in its own key': (s) => {
    takeOver(s, () => s.put('a', 'leads/1', '1'));
    s.put('b', 'leads/2', '1');
    s.put('a', 'leads/1', '0');
  },
  'a client that logs its loss': (s) => {
    takeOver(s);
    s.put('b', 'log/2', 'elected 2');
    s.put('a', 'log/3', 'lost 1');
  },
  'a key that another lock protects': (s) => {
    const leases = [s.enqueue('b', 'lock'), s.enqueue('b', 'inner')];
    s.put('b', 'n', '1');
    for (const leaseId of leases) s.revoke('b', leaseId);
    s.enqueue('a', 'inner');
    s.expire(s.enqueue('a', 'lock'));
    s.put('a', 'n', '2');
  },
  'a registration that has expired': (s) => {
    const register = (client: string): string => {
      const leaseId = s.grant(client);
      s.put(client, `services/${leaseId.slice(-4)}`, '', { leaseId });
      return leaseId;
    };
    s.expire(register('a'));
    register('b');
    s.put('b', 'n', '1');
    s.put('a', 'n', '2');
  },
});

/** `a` lists and watches, gets an event, and misses one after its watch has ended. */
function fallBehind(s: Scene, failure?: typeof COMPACTED): void {
  s.read('a', 'jobs/');
  const end = s.watch('a', 'jobs/', s.revision + 1);
  s.put('b', 'jobs/1', '');
  end(failure);
  s.put('b', 'jobs/2', '');
}

function goOn(s: Scene): void {
  s.put('b', 'jobs/9', '');
  s.live('a');
}

check(['watch-gap a jobs/'], {
  'resuming from now': (s) => (fallBehind(s), s.watch('a', 'jobs/'), s.live('a')),
  'resuming at the compact revision': (s) => {
    fallBehind(s, COMPACTED);
    s.watch('a', 'jobs/', s.revision + 1);
    goOn(s);
  },
  'a watch without the revision of its list': (s) => {
    s.read('a', 'jobs/');
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
  'a subscriber that was told of a failure': (s) => {
    s.watch('a', 'jobs/')(COMPACTED);
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
  'a client that reads only other keys': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/');
    s.read('a', 'jobs/1');
    goOn(s);
  },
  'a restart after the gap': (s) => {
    fallBehind(s);
    const end = s.watch('a', 'jobs/');
    goOn(s);
    end();
    s.read('a', 'jobs/');
  },
});

check([], {
  'resuming after the last event': (s) => (fallBehind(s), s.watch('a', 'jobs/', 3), goOn(s)),
  'resuming at a checkpoint': (s) => (fallBehind(s), s.watch('a', 'jobs/', 4), goOn(s)),
  'listing again': (s) => {
    fallBehind(s, COMPACTED);
    s.read('a', 'jobs/');
    s.watch('a', 'jobs/', s.revision + 1);
    goOn(s);
  },
  'reading after the watch, however late': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/');
    goOn(s);
    s.read('a', 'jobs/');
  },
  'reading the key that was missed': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/');
    s.read('a', 'jobs/2');
    goOn(s);
  },
  'a client that is paused after its watch': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/');
    s.put('b', 'jobs/9', '');
    s.clock.advance(9000);
    repeat(9, () => s.grant('a'));
  },
  'a client that is killed after its watch': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/')();
    goOn(s);
  },
  'a trigger that has had no event yet': (s) => {
    s.read('a', 'jobs/');
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    s.live('a');
  },
  'a signal to read other keys': (s) => {
    s.watch('a', 'jobs/')(COMPACTED);
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    s.read('a', 'config');
    goOn(s);
  },
  'a subscriber that subscribes again': (s) => {
    s.watch('a', 'jobs/')();
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
  'a subscription long after a list': (s) => {
    s.read('a', 'jobs/');
    s.put('b', 'jobs/1', '');
    s.clock.advance(31_000);
    s.watch('a', 'jobs/');
    goOn(s);
  },
  'a second watch beside the first': (s) => {
    s.read('a', 'jobs/');
    s.watch('a', 'jobs/', 2);
    s.put('b', 'jobs/1', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
  "a gap with only the client's own write": (s) => {
    s.read('a', 'jobs/');
    s.put('a', 'jobs/1', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
  'a gap with changes of other keys': (s) => {
    s.read('a', 'jobs/');
    s.put('b', 'other', '');
    s.watch('a', 'jobs/');
    goOn(s);
  },
});

function expireWatches(s: Scene, count: number, pauseMs: number, before?: () => void): void {
  repeat(count, () => {
    before?.();
    s.watch('a', 'jobs/', 2)(COMPACTED);
    s.clock.advance(pauseMs);
  });
}

check(['compacted-watch-repeated a jobs/'], {
  'with a pause': (s) => expireWatches(s, 5, 300),
  'without a pause': (s) => expireWatches(s, 2000, 0),
  'with a list whose revision is not used': (s) => {
    repeat(3, () => s.put('b', 'n', ''));
    expireWatches(s, 5, 300, () => s.read('a', 'jobs/'));
  },
});

check([], {
  'four compacted watches': (s) => expireWatches(s, 4, 1000),
  'many watchers that are each told once': (s) => expireWatches(s, 49, 1),
  'a fault that expires each new watch': (s) =>
    expireWatches(s, 9, 300, () => s.read('a', 'jobs/')),
});

const ORDER = '{"order":17}';
const LOST = { failure: TIMEOUT };

check(['repeated-write a orders/2'], {
  'a value under a second key': (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.put('a', 'orders/2', ORDER);
  },
  'a write whose member died': (s) => {
    s.put('a', 'orders/1', ORDER, { dies: true });
    s.put('a', 'orders/2', ORDER);
  },
  'a short value among many others': (s) => {
    repeat(10, (i) => s.put('a', `orders/1${i}`, `${i}`));
    s.put('a', 'orders/1', '77', LOST);
    s.put('a', 'orders/2', '77');
  },
});

check(['repeated-write a n'], {
  'an insertion': (s) => {
    s.put('a', 'n', '[]');
    s.put('a', 'n', '["order-17"]', { ...LOST, if: 'n' });
    s.read('a', 'n');
    s.put('a', 'n', '["order-17","order-17"]', { if: 'n' });
  },
  'an old value over a conditional write': (s) => {
    s.put('a', 'n', 'new', LOST);
    s.put('b', 'n', 'done', { if: 'n' });
    s.put('a', 'n', 'new');
  },
});

check([], {
  'an idempotent put': (s) => (s.put('a', 'n', ORDER, LOST), s.put('a', 'n', ORDER)),
  'a first attempt without effect': (s) => {
    s.send('a', 'orders/1', ORDER)(TIMEOUT);
    s.put('a', 'orders/2', ORDER);
  },
  'a short value': (s) => (s.put('a', 'orders/1', 'new', LOST), s.put('a', 'orders/2', 'new')),
  'a value that many keys get': (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.put('a', 'orders/2', ORDER);
    s.put('a', 'orders/3', ORDER);
  },
  'an index beside its record': (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.put('a', 'by-customer/1', ORDER);
  },
  "another client's equal value": (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.put('b', 'orders/2', ORDER);
  },
  'a first attempt that was removed': (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.delete('a', 'orders/1');
    s.put('a', 'orders/2', ORDER);
  },
  'a registration under a new lease': (s) => {
    s.put('a', 'services/1', ORDER, { ...LOST, leaseId: s.grant('a') });
    s.put('a', 'services/2', ORDER, { leaseId: s.grant('a') });
  },
  'an outcome that the native client has learnt': (s) => {
    s.put('a', 'orders/1', ORDER, { ...LOST, writeId: 'w' });
    s.send('a', 'orders/1', ORDER, { writeId: 'w' })('lost');
    s.put('a', 'orders/2', ORDER);
  },
  'insertions that share a word': (s) => {
    s.put('a', 'n', 'worker-one:1', LOST);
    s.put('a', 'n', 'worker-one:1,worker-one:2');
  },
  'an insertion after a removal': (s) => {
    s.put('a', 'n', '["order-17"]', LOST);
    s.put('b', 'n', '[]');
    s.put('a', 'n', '["order-17"]', { if: 'n' });
  },
  'an old value over a blind write': (s) => {
    s.put('a', 'n', 'new', LOST);
    s.put('b', 'n', 'done');
    s.put('a', 'n', 'new');
  },
  'a heartbeat over a conditional write': (s) => {
    for (const options of [{}, LOST, {}]) {
      s.put('a', 'n', 'alive', options);
      s.put('b', 'n', 'suspect', { if: 'n' });
    }
  },
});

function fail(s: Scene, count: number, pauseMs: (i: number) => number): void {
  repeat(count, (i) => {
    s.send('a', 'n', '1')(OVERLOADED);
    s.clock.advance(pauseMs(i));
  });
}

check(['retry-without-pause a n'], {
  'a put': (s) => fail(s, 120, () => 2),
  'a very fast loop': (s) => fail(s, 1000, () => 0),
  'a busy machine': (s) => fail(s, 150, (i) => (i % 20 === 9 ? 30 : 1)),
  'a watch': (s) => repeat(1000, () => s.watch('a', 'n')(OVERLOADED)),
});

check([], {
  'a short pause': (s) => fail(s, 2000, () => 5),
  'a short run': (s) => fail(s, 99, () => 2.8),
  "a library's three attempts": (s) => fail(s, 2000, (i) => (i % 4 === 3 ? 20 : 0)),
  'a bunch of workers': (s) => fail(s, 3000, (i) => (i % 500 === 499 ? 60 : 0)),
  'workers that overlap': (s) => {
    for (const end of [s.send('a', 'n', '1'), s.send('a', 'n', '1')]) end(OVERLOADED);
    fail(s, 2000, () => 1);
  },
  'different writes': (s) => repeat(2000, (i) => s.send('a', 'n', `${i}`)(OVERLOADED)),
  'a write id': (s) => repeat(2000, () => s.send('a', 'n', '1', { writeId: 'w' })(OVERLOADED)),
  'lost comparisons': (s) => repeat(2000, () => s.send('a', 'n', '1', { if: 'n' })('lost')),
  'occasional successes': (s) =>
    repeat(2000, (i) => s.send('a', 'n', '1')(i % 50 === 0 ? undefined : OVERLOADED)),
});

void t.test('evidence is in order, quotes no value, and is safe for a terminal', (t) => {
  const s = new Scene();
  const [client, key] = ['a\u001b[2J', 'n\u001b[0m\n'];
  const leaseId = s.enqueue(client, 'lock');
  s.enqueue('b', 'lock');
  s.expire(leaseId);
  s.put('b', key, 'secret');
  repeat(2, () => s.put(client, key, 'secret'));
  const [finding] = s.detectors.findings();
  t.hasStrict(finding, { count: 2, key: 'n\\x1b[0m\\x0a' });
  t.strictSame(
    finding?.evidence.map((line) => line.slice(13)),
    [
      'revision 2: a\\u001b[2J acquired the lock "lock"',
      'revision 4: the key "lock/a001" expired or was deleted',
      'revision 5: b wrote "n\\x1b[0m\\x0a" under the lock',
      'revision 7: a\\u001b[2J wrote "n\\x1b[0m\\x0a" without a condition',
    ],
  );
  t.end();
});
