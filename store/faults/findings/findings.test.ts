/** Watches and retries, each mistake beside the healthy behaviour that resembles it. */
import { check, COMPACTED, OVERLOADED, repeat, TIMEOUT, type Scene } from './test-support';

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
  'resuming from now': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/');
    s.live('a');
  },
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
  'resuming after the last event': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/', 3);
    goOn(s);
  },
  'resuming at a checkpoint': (s) => {
    fallBehind(s);
    s.watch('a', 'jobs/', 4);
    goOn(s);
  },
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
  'after the retry of a held write': (s) => {
    s.put('a', 'orders/8', 'two apples', { wasHeld: true });
    s.put('a', 'orders/9', 'two apples');
    s.put('a', 'orders/1', ORDER, LOST);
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
  'an idempotent put': (s) => {
    s.put('a', 'n', ORDER, LOST);
    s.put('a', 'n', ORDER);
  },
  'an equal value after an answered retry': (s) => {
    s.put('a', 'orders/1', ORDER, LOST);
    s.put('a', 'orders/1', ORDER);
    s.put('a', 'orders/2', ORDER);
  },
  'an equal value after a lost comparison': (s) => {
    s.put('a', 'orders/1', ORDER, { ...LOST, ifAbsent: true });
    s.send('a', 'orders/1', ORDER, { ifAbsent: true })('lost');
    s.put('a', 'orders/2', ORDER);
  },
  'an equal value after a held response, which may have arrived': (s) => {
    s.put('a', 'orders/1', ORDER, { wasHeld: true });
    s.put('a', 'orders/2', ORDER);
  },
  'a first attempt without effect': (s) => {
    s.send('a', 'orders/1', ORDER)(TIMEOUT);
    s.put('a', 'orders/2', ORDER);
  },
  'a short value': (s) => {
    s.put('a', 'orders/1', 'new', LOST);
    s.put('a', 'orders/2', 'new');
  },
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
  timeouts: (s) => repeat(2000, () => s.send('a', 'n', '1')(TIMEOUT)),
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
