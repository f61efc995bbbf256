/** The rules of progress, on histories that keep them and histories that do not. */
import t from 'tap';
import { checkAlarm, STATUSES_WITHOUT_ALARM_MAX } from './alarm-check';
import type { MemberEvent, ReadResult } from './alarm-check';
import { checkService } from './service-check';
import { checkTransfers } from './transfer-check';

const STOPPED = 'no chore stops a healthy quorum';
const REPEATED = 'no transfer repeats without progress';
const ALARM = 'a single member raises an alarm instead of exiting';
const SALVAGE = 'a damaged single member serves what it can read';

/** A letter for each round: served, timed out or without space. Capitals have no spare bytes. */
function service(rounds: string): string | undefined {
  const errors: Record<string, string> = { s: '', t: 'STORE_TIMEOUT', n: 'RAFT_NO_SPACE' };
  return checkService(
    rounds.split('').map((letter) => ({
      error: errors[letter.toLowerCase()] ?? '',
      spareBytes: letter in errors ? 1 : 0,
    })),
  )?.rule;
}

/** Each sample is a term, the transfers begun, and those installed. */
function transfers(...samples: readonly (readonly [number, number, number])[]): string | undefined {
  const named = samples.map(([term, begun, installed]) => ({ term, begun, installed }));
  return checkTransfers('m', named)?.rule;
}

const SERVING: MemberEvent = { kind: 'serving' };
const FOUND: MemberEvent = { kind: 'found' };
const RAISED: MemberEvent = { kind: 'status', hasAlarm: true };
const EXITED: MemberEvent = { kind: 'exited', how: 'exit code 1: The store is corrupt' };
const ABORTED: MemberEvent = { kind: 'exited', how: 'killed by SIGABRT' };

function quiet(length: number): readonly MemberEvent[] {
  return Array.from({ length }, () => ({ kind: 'status', hasAlarm: false }));
}

function read(result: ReadResult): MemberEvent {
  return { kind: 'read', key: 'k', result };
}

const atRest = (...events: MemberEvent[]): unknown => checkAlarm('atRest', events)?.rule;
const running = (...events: MemberEvent[]): unknown => checkAlarm('running', events)?.rule;

t.test('a chore may delay requests, but not three in a row', (t) => {
  t.equal(service('sttsttstt'), undefined);
  t.equal(service('sttts'), STOPPED);
  t.end();
});

t.test('a full disk is blamed on the chore only while clients cannot have filled it', (t) => {
  t.equal(service('ssns'), STOPPED);
  t.equal(service('ssNTTT'), undefined);
  t.equal(service('snSN'), STOPPED);
  t.end();
});

t.test('a leader gets three transfers to a member', (t) => {
  t.equal(transfers([2, 0, 0], [2, 3, 0]), undefined);
  t.equal(transfers([2, 0, 0], [2, 3, 0], [2, 4, 0]), REPEATED);
  t.equal(transfers([2, 4, 0]), REPEATED, 'also if the first sample is late');
  t.end();
});

t.test('a new term or an installed snapshot starts the count again', (t) => {
  t.equal(transfers([2, 3, 0], [3, 3, 0], [3, 6, 0]), undefined);
  t.equal(transfers([2, 3, 0], [2, 3, 1], [2, 6, 1]), undefined);
  t.equal(transfers([2, 3, 0], [3, 3, 0], [3, 7, 0]), REPEATED);
  t.equal(transfers([2, 2, 0], [0, 2, 0], [2, 4, 0]), REPEATED, 'silence is no new term');
  t.end();
});

t.test('a damaged single member may refuse to start, but not exit once it serves', (t) => {
  t.equal(atRest(FOUND, EXITED), undefined);
  t.equal(atRest(SERVING, FOUND, RAISED, read('right')), undefined);
  t.equal(atRest(SERVING, FOUND, EXITED), ALARM);
  t.equal(running(SERVING, FOUND, RAISED, EXITED), ALARM);
  t.end();
});

t.test('only a write from before the alarm excuses an exit over the damage', (t) => {
  const write: MemberEvent = { kind: 'write' };
  t.equal(atRest(SERVING, write, FOUND, EXITED), undefined);
  t.equal(atRest(SERVING, FOUND, RAISED, write, EXITED), ALARM);
  t.equal(atRest(SERVING, write, { kind: 'exited', how: 'exit code 1: a bug' }), ALARM);
  t.end();
});

t.test('only damage under a running member may crash LevelDB', (t) => {
  t.equal(running(SERVING, ABORTED), undefined);
  t.equal(atRest(SERVING, ABORTED), ALARM);
  t.end();
});

t.test('the alarm is due once the member has found the damage', (t) => {
  const most = STATUSES_WITHOUT_ALARM_MAX;
  t.equal(running(SERVING, ...quiet(most + 1), FOUND, ...quiet(most), RAISED), undefined);
  t.equal(running(SERVING, FOUND, ...quiet(most + 1)), ALARM);
  t.end();
});

t.test('a read of a damaged member is right or fails', (t) => {
  t.equal(running(SERVING, read('staleOrMissing')), SALVAGE);
  t.equal(atRest(SERVING, read('staleOrMissing')), SALVAGE);
  t.equal(running(SERVING, read('neverWritten')), SALVAGE);
  t.end();
});

t.test('serializable reads remain under the alarm', (t) => {
  t.equal(running(SERVING, RAISED, read('failed'), read('right')), undefined);
  t.equal(running(SERVING, read('right'), RAISED, read('failed')), SALVAGE);
  t.equal(running(SERVING, RAISED, read('needsTable')), SALVAGE);
  t.equal(atRest(SERVING, RAISED, read('needsTable')), undefined);
  t.equal(atRest(SERVING, RAISED, read('needsTable'), read('failed')), SALVAGE);
  t.end();
});
