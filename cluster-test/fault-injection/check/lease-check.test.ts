/** Each rule of leases and critical sections rejects a history, and accepts its legal neighbours. */
import t from 'tap';
import { SCATTERED } from '../history/places';
import type { LeaseRecord, PulseRecord, SectionRecord } from '../history/record';
import { Breaches } from './breaches';
import { LeaseCheck, type LeaseBounds } from './lease-check';
import { checkSections } from './section-check';
import { Timeline } from './timeline';

/** In these histories, a change has the revision of its time. An empty value is a deletion. */
type Change = readonly [key: string, atMs: number, value?: string];
type Fact = LeaseRecord | PulseRecord | Change;

const BOUNDS = { electionMs: 500, driftMax: 0, stepMs: 2_000, mayRenewalsWait: false };

function call(action: LeaseRecord['action'], startMs: number, more: Partial<LeaseRecord> = {}) {
  const ttlMs = action === 'revoke' ? 0 : 3_000;
  const times = { startMs, endMs: startMs + 5, revision: startMs, term: 0, arrivedMs: 0 };
  const lease = { kind: 'lease', client: 'c', error: '', leaseId: '7', key: 'a' } as const;
  return { ...lease, action, ttlMs, ...times, ...more };
}

/** A lease of 3 s, and its key. */
function held(key: string, atMs: number, action: 'grant' | 'set' = 'grant'): Fact[] {
  return [call(action, atMs, { key }), [key, atMs + 1, key]];
}

function pulses(fromMs: number, toMs: number, term = 1, everyMs = 100): PulseRecord[] {
  return Array.from({ length: (toMs - fromMs) / everyMs }, (_, i) => {
    const startMs = fromMs + i * everyMs;
    return {
      kind: 'pulse',
      client: 'p',
      error: '',
      startMs,
      endMs: startMs,
      revision: startMs,
      term,
    };
  });
}

function broken(facts: readonly Fact[], bounds: Partial<LeaseBounds> = {}): string[] {
  const timeline = new Timeline();
  const breaches = new Breaches();
  const check = new LeaseCheck(timeline, breaches, { ...BOUNDS, ...bounds });
  for (const fact of [...facts, ['last', 100_000, 'last'] as const]) {
    if ('kind' in fact) check.see(fact);
    else {
      const [key, atMs, value = ''] = fact;
      const event = { kind: 'event', client: '', type: 'added', version: 0, previous: '' } as const;
      timeline.add({ ...event, key, atMs, value, revision: atMs });
    }
  }
  timeline.isComplete = true;
  check.finish();
  return breaches.list.map(({ rule }) => rule);
}

t.test('a lease lasts for its TTL from when its last promise was requested (S40)', (t) => {
  const early = ['a lease never expires early'];
  const renewed = [...held('a', 0), call('renew', 1_000)];
  t.strictSame(broken([...renewed, ['a', 4_000]]), []);
  t.strictSame(broken([...renewed, ['a', 3_999]]), early);
  t.strictSame(broken([...renewed, ['a', 3_900]], { driftMax: 0.05 }), [], 'a fast clock');
  t.strictSame(broken([...renewed, call('renew', 2_000, { ttlMs: 0 })]), early, 'the TTL 0');
  t.strictSame(broken([...held('a', 0, 'set'), ['a', 2_999]]), early, 'a value');
  t.end();
});

t.test('a revoke explains only the end of the grant that it can have reached', (t) => {
  const reused = (revoke: Partial<LeaseRecord>): Fact[] => [
    ...held('a', 0),
    call('revoke', 2_990, revoke),
    ['a', 2_990],
    ...held('b', 2_991),
    ['b', 3_010],
  ];
  t.strictSame(broken(reused({})), ['a lease never expires early']);
  t.strictSame(broken(reused({ error: 'STORE_TIMEOUT', revision: 0 })), [], 'an unknown outcome');
  const overtaken: Fact[] = [['a', 1, 'a'], ['a', 2], call('grant', 0, { revision: 2 })];
  t.strictSame(broken(overtaken), [], 'a put ahead of its grant');
  t.end();
});

t.test('a renewal must succeed if the same leader has it before the deadline (S42)', (t) => {
  const failed = ['a renewal that arrives on time succeeds'];
  const then = (more: Partial<LeaseRecord>): Fact[] => [
    ...held('a', 0),
    call('renew', 1_000, { term: 2, arrivedMs: 1_001 }),
    call('renew', 2_000, { ttlMs: 0, term: 2, arrivedMs: 3_999, endMs: 9_000, ...more }),
    ['a', 8_000],
  ];
  t.strictSame(broken(then({})), failed);
  t.strictSame(broken(then({}), { mayRenewalsWait: true }), failed);
  t.strictSame(broken(then({ error: 'STORE_TIMEOUT' })), failed);
  t.strictSame(broken(then({ error: 'STORE_TIMEOUT' }), { mayRenewalsWait: true }), []);
  t.strictSame(broken(then({ arrivedMs: 4_000 })), [], 'late');
  t.strictSame(broken(then({ term: 0 })), [], 'no leader was seen');
  t.strictSame(broken(then({ term: 3 })), [], 'another leader');
  t.end();
});

t.test('an abandoned lease ends within its bound under each leader (S41)', (t) => {
  const late = ['a lease expires in time'];
  // The first pulse is at 100 ms, so the lease is due at 3,600 and overdue at 5,600.
  const steady = pulses(100, 20_000);
  t.strictSame(broken([...held('a', 0), ...steady, ['a', 5_600]]), []);
  t.strictSame(broken([...held('a', 0), ...steady, ['a', 5_601]]), late);
  t.strictSame(broken([...held('a', 0), ...steady]), late, 'never');
  t.strictSame(broken([...held('a', 0, 'set'), ...steady, ['a', 7_600]]), [], 'a rounded TTL');
  const restarted = [...held('a', 0), ...pulses(100, 5_000), ...pulses(9_000, 20_000, 2)];
  t.strictSame(broken([...restarted, ['a', 14_500]]), []);
  t.strictSame(broken([...restarted, ['a', 14_501]]), late, 'after a restart');
  const slow = pulses(100, 20_100, 1, 2_000);
  t.strictSame(broken([...held('a', 0), ...slow, ['a', 20_000]]), [], 'a slow store');
  const behind = (atMs: number): Fact[] => [...held('a', 0), ...held('b', atMs), ...steady];
  t.strictSame(broken([...behind(2), ['b', 5_050], ['a', 7_000]]), [], 'behind an earlier one');
  t.strictSame(broken([...behind(2_000), ['b', 5_050], ['a', 7_000]]), late, 'behind a later one');
  t.end();
});

t.test('the keys of a lease are deleted in one revision (S45)', (t) => {
  const key = `${SCATTERED}1`;
  const ended: Fact[] = [...held('a', 0), [key, 2, 'a 1'], ['a', 4_000]];
  t.strictSame(broken([...ended, [key, 4_000]]), []);
  t.strictSame(broken([...ended, [key, 4_001]]), ['the keys of a lease end with it']);
  t.strictSame(broken(ended), ['the keys of a lease end with it']);
  t.end();
});

t.test('sections overlap only after the TTL, and if the first holder is told (S47)', (t) => {
  const silent = ['a lock has one holder, or the loser knows'];
  const section = { kind: 'section', client: 'c', error: '', lock: 'a', isShared: false } as const;
  const plain = { ...section, keptUntilMs: 0, isTold: false };
  const rules = (first: Partial<SectionRecord>, ...later: Partial<SectionRecord>[]): string[] => {
    const breaches = new Breaches();
    const others = later.map((each, i) => {
      return { ...plain, startMs: 50, endMs: 50, fencingRevision: 2 + i, ...each };
    });
    checkSections(
      [...others, { ...plain, startMs: 0, endMs: 100, fencingRevision: 1, ...first }],
      breaches,
    );
    return breaches.list.map(({ rule }) => rule);
  };
  t.strictSame(rules({}, {}), silent);
  t.strictSame(rules({}, { isTold: true }), silent, 'the wrong one is told');
  t.strictSame(rules({ startMs: 90 }, {}), silent, 'a grant that arrives after its loss');
  t.strictSame(rules({ isTold: true }, {}), []);
  t.strictSame(rules({ isTold: true, keptUntilMs: 51 }, {}), ['a lock lasts while it is in use']);
  t.strictSame(rules({ endMs: 50 }, {}), []);
  t.strictSame(rules({}, { lock: 'b' }), []);
  const shared = { isShared: true };
  t.strictSame(rules(shared, shared), []);
  t.strictSame(rules({}, shared), silent);
  t.strictSame(rules(shared, shared, { startMs: 60, endMs: 70 }), silent);

  const wrong = ['a call rejects exactly if its lock was lost'];
  type Call = NonNullable<SectionRecord['call']>;
  const ended = (deletion: Call['deletion'], isRejected: boolean, keptUntilMs = 200): string[] =>
    rules({ keptUntilMs, call: { settledMs: 110, isRejected, deletion } });
  t.strictSame([ended('acknowledged', false), ended('none', true)], [wrong, wrong]);
  t.strictSame([ended('acknowledged', true), ended('none', false)], [[], []]);
  t.strictSame([ended('unknown', true), ended('unknown', false)], [[], []]);
  t.strictSame(ended('none', true, 100), [], 'it may have expired');
  t.strictSame(ended('acknowledged', false, 110), [], 'the store may not have responded');
  const late = (isUnconfirmed: boolean, settledMs: number): string[] =>
    rules({
      keptUntilMs: 200,
      call: { settledMs, isRejected: true, isUnconfirmed, deletion: 'none' },
    });
  t.strictSame(late(true, 200), [], 'it may have expired before the store could confirm it');
  t.strictSame([late(true, 199), late(false, 200)], [wrong, wrong]);
  t.end();
});
