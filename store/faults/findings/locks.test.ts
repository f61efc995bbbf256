/** Who holds a lock, and who writes without it, on hand-made sightings. */
import t from 'tap';
import type { Revision } from '../../kv';
import { check, OVERLOADED, repeat, Scene } from './test-support';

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

void t.test('a waiter does not hold the lock of a holder whose changes were lost', (t) => {
  const s = new Scene();
  const leaseId = s.enqueue('a', 'lock');
  s.see({ kind: 'changes-lost', revision: s.revision });
  s.enqueue('b', 'lock');
  t.strictSame(s.holders(), []);
  s.read('b', 'lock/', 'createRevision', () => s.expire(leaseId));
  t.strictSame(s.holders(), ['b lock'], 'a late response does not bring the holder back');
  t.end();
});

void t.test('a waiter does not hold the lock of a client that is not seen', (t) => {
  const s = new Scene();
  const leaseId = s.grant('a');
  s.revoke('b', s.enqueue('b', 'lock'));
  s.putUnseen(`lock/${leaseId.slice(-4)}`, leaseId);
  const own = s.grant('b');
  s.put('b', `lock/${own.slice(-4)}`, '', { leaseId: own });
  t.strictSame(s.holders(), []);
  s.expire(leaseId);
  t.strictSame(s.holders(), ['b lock']);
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
  'a put after the loss': (s) => {
    takeOver(s);
    s.put('a', 'n', '2');
  },
  'a delete after the loss': (s) => {
    takeOver(s);
    s.delete('a', 'n');
  },
  'a key that a test has seeded': (s) => {
    repeat(2, () => s.put('test', 'n', '0'));
    takeOver(s);
    s.put('a', 'n', '3');
  },
  'a release that came too late': (s) => {
    s.revoke('a', takeOver(s));
    s.put('a', 'n', '3');
  },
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
  'a write whose member died': (s) => {
    takeOver(s);
    s.put('a', 'n', '3', { dies: true });
  },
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
    s.put('b', 'log/1', 'paid 16');
    s.put('b', 'log/2', 'paid 17');
    s.put('a', 'log/3', 'paid 18');
  },
});

/** `c` waits, and submits a job. `a` loses the lock and submits one, which `b` then changes. */
function submit(s: Scene, earlier: string): void {
  takeOver(s);
  s.enqueue('c', 'lock');
  s.put('c', 'jobs/16', earlier);
  s.put('a', 'jobs/17', 'new');
  s.put('b', 'jobs/17', 'done');
}

check([], {
  'a new key of a family that waiters create too': (s) => submit(s, 'new'),
  'a new key of a family that waiters create with other values': (s) => submit(s, 'urgent'),
  'a waiter whose entry has expired': (s) => {
    s.enqueue('b', 'lock');
    s.expire(s.enqueue('a', 'lock'));
    s.put('a', 'jobs/17', 'new');
    s.put('b', 'jobs/17', 'done');
  },
  'a fenced write': (s) => {
    takeOver(s);
    s.put('a', 'n', '3', { if: 'epoch' });
  },
  'a write that fails': (s) => {
    takeOver(s);
    s.send('a', 'n', '3')(OVERLOADED);
  },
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
  'a client that announces its role too late': (s) => {
    takeOver(s);
    s.put('b', 'role/2', 'leader');
    s.put('a', 'role/1', 'leader');
  },
  'a client that logs its loss': (s) => {
    takeOver(s);
    s.put('b', 'log/1', 'elected 1');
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

void t.test('evidence is in order, quotes no value, and is safe for a terminal', (t) => {
  const s = new Scene();
  const client = 'a\u001b[2J';
  const key = 'n\u001b[0m\n';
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
