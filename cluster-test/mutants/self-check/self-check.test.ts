/** The checker accepts legal histories, and detects each planted breach. */
import { mkdtempSync, rmSync, truncateSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { judge } from '../../fault-injection/check/judge';
import { HistoryWriter, readHistory } from '../../fault-injection/history/history-file';
import type { HistoryRecord, WriteRecord } from '../../fault-injection/history/record';
import { PLANTED } from './planted';
import { withOpening } from './planted-openings';
import { soundHistory } from './sound-history';

const sound = soundHistory(6_000, new SeededRandom('sound'));

t.test('a legal history is accepted, even if truncated', (t) => {
  const { breaches, counts } = judge(sound);
  t.strictSame(breaches.slice(0, 3), []);
  for (const [what, count] of Object.entries(counts)) {
    if (!what.includes('watches')) t.ok(count > 5, `${what}: ${count}`);
  }
  for (const share of [0.2, 0.5, 0.9]) {
    const part = sound.slice(0, Math.floor(sound.length * share));
    t.strictSame(judge(part).breaches.slice(0, 3), [], `the first ${100 * share} %`);
  }
  t.end();
});

t.test('of two requests for the same change, the one that started in time is its author', (t) => {
  const done = sound.find(
    (each, i): each is WriteRecord =>
      i > 1_000 && each.kind === 'write' && each.outcome === 'done' && each.changes.length === 1,
  );
  if (done === undefined) throw new Error('Cannot find a write');
  const { startMs, endMs } = done;
  const unanswered = { ...done, outcome: 'unknown', error: 'ECONNRESET', revision: 0 } as const;
  // The two requests time out in the reverse order of their starts.
  const inTime = { ...unanswered, startMs, endMs: endMs + 700 };
  const late = { ...unanswered, client: 'late', startMs: endMs + 500, endMs: endMs + 600 };
  const history = [...sound.filter((each) => each !== done), late, inTime];
  const timeOf = (record: HistoryRecord): number =>
    'endMs' in record ? record.endMs : record.atMs;
  history.sort((a, b) => timeOf(a) - timeOf(b));
  t.strictSame(judge(history).breaches, []);
  t.end();
});

t.test('a new watch may begin anywhere from its freshness up to its response', (t) => {
  const legal = [
    withOpening(sound, 'unmarked', [0, 1, 2, 3]),
    withOpening(sound, 'unmarked', [0]),
    withOpening(sound, 'marked', [0, { bookmark: 0 }, 1, 2]),
    withOpening(sound, 'marked', [{ bookmark: -1 }, 0, 1, 2, 3], 'past'),
    withOpening(sound, 'none', [1, 2, { bookmark: 2 }, 3]),
    withOpening(sound, 'none', [0, 1], 'past'),
    withOpening(sound, 'none', []),
  ];
  for (const history of legal) t.strictSame(judge(history).breaches, []);
  t.end();
});

t.test('the planted breaches are detected in other histories too', (t) => {
  for (const seed of isLongRun ? ['short', 'another'] : ['short']) {
    const other = soundHistory(8_000, new SeededRandom(seed));
    for (const { name, rule, plant } of PLANTED) {
      const isSeen = judge(plant(other)).breaches.some((breach) => breach.rule === rule);
      t.ok(isSeen, `${seed}: ${name}`);
    }
  }
  t.end();
});

for (const { name, rule, plant } of PLANTED) {
  t.test(`the checker detects that ${name}`, (t) => {
    const { breaches } = judge(plant(sound));
    const breach = breaches.find((each) => each.rule === rule);
    t.ok(breach, `${rule}, found: ${breaches.map((each) => each.rule).join()}`);
    t.ok((breach?.records.length ?? 0) > 0 && (breach?.records.length ?? 99) < 12, 'few records');
    t.end();
  });
}

t.test('a history is read back from its file, ignoring a torn last line', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-history-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'history');
  const writer = new HistoryWriter(path);
  for (const record of sound) writer.add(record);
  writer.close();
  const history = readHistory(path);
  t.strictSame([...history], sound);
  t.equal([...history].length, sound.length, 'twice');
  t.ok(
    statSync(path).size / sound.length < 160,
    `${statSync(path).size / sound.length} bytes each`,
  );
  truncateSync(path, statSync(path).size - 3);
  t.strictSame([...history], sound.slice(0, -1));
  t.end();
});

t.test("a history's file keeps how the call of a critical section has ended", (t) => {
  const withHandle = {
    kind: 'section',
    client: 'holder',
    startMs: 1,
    endMs: 2,
    error: '',
    lock: 'a',
    isShared: false,
    fencingRevision: 7,
    keptUntilMs: 9,
    isTold: true,
  } as const;
  const call = { settledMs: 3, isRejected: true, deletion: 'acknowledged' } as const;
  const sections = [withHandle, { ...withHandle, call }];
  const path = join(t.testdir(), 'history');
  const writer = new HistoryWriter(path);
  for (const section of sections) writer.add(section);
  writer.close();
  t.strictSame([...readHistory(path)], sections);
  t.end();
});
