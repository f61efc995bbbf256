/** The report of a run is one file with correct figures, and escapes all data from the run. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { judge } from '../check/judge';
import type { MemberSighting } from '../harness/time-line';
import { PLANTED } from '../../mutants/self-check/planted';
import { soundHistory } from '../../mutants/self-check/sound-history';
import { writeReport } from './index';
import { leaderships } from './leaderships';
import { loadFigures } from './load-figures';

function member(name: string, role: MemberSighting['role'], term: number): MemberSighting {
  return { name, role, term, commitIndex: 0, appliedIndex: 0, revision: 0 };
}

t.test('a report is a self-contained explanation of a run', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-report-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'report.html');
  const sound = soundHistory(6_000, new SeededRandom('report'));
  const stale = PLANTED.find(({ name }) => name === 'a stale read');
  const verdict = judge(stale?.plant(sound) ?? []);
  // No write succeeds from 2 s to 3 s.
  const history = sound.filter((record) => {
    return record.kind !== 'write' || record.endMs < 2_000 || record.endMs > 3_000;
  });
  const kill = { name: 'kill', group: 'processes', targets: [] } as const;
  const timeLine = {
    seed: 'seed',
    startMs: 0,
    faults: [
      { ...kill, what: 'replica-1 killed <b>', startMs: 2_000, endMs: 2_100 },
      { ...kill, what: 'replica-2 killed', startMs: 500, endMs: Infinity },
      { ...kill, what: 'replica-3 killed', startMs: 5_000, endMs: 5_001 },
    ],
    sightings: [{ atMs: 0, members: [member('replica-1', 'leader', 2)] }],
    skipped: [{ name: 'full-disk', reason: 'it takes root' }],
  };
  const gaps = writeReport(path, { timeLine, history, verdict });
  const [during, before, after] = gaps.map(({ longestGapMs }) => longestGapMs);
  t.ok(during !== undefined && during > 990 && during < 1_100, `${String(during)} ms`);
  t.ok(before === during || (before ?? 0) > 990, 'a fault without an end has what follows');
  t.equal(after, 0);
  const page = readFileSync(path, 'utf8');
  t.match(page, /A guarantee was violated/);
  t.match(page, /got the state of revision/, 'what happened');
  t.match(page, /replica-1 killed &lt;b&gt;/);
  t.notMatch(page, /replica-1 killed <b>/);
  t.notMatch(page, /https?:|<link|src=/, 'no outside resources');
  t.end();
});

t.test('a period without attempted writes is not a gap', (t) => {
  const sound = soundHistory(1_000, new SeededRandom('end'));
  const write = sound.find((record) => record.kind === 'write')!;
  t.same(loadFigures(sound, 0, 60_000).gaps, []);
  const failed = { ...write, startMs: 49_000, endMs: 50_000, error: 'HTTP 504' };
  t.match(loadFigures([...sound, failed], 0, 60_000).gaps, [{ endMs: 50_000 }]);
  t.end();
});

t.test('a deposed leader that is unaware of its successor is not shown as leader', (t) => {
  const old = member('replica-1', 'leader', 2);
  const found = leaderships(
    [
      { atMs: 10, members: [old, member('replica-2', 'follower', 2)] },
      { atMs: 20, members: [old, member('replica-2', 'leader', 3)] },
      { atMs: 30, members: [member('replica-2', 'unreachable', 0)] },
    ],
    50,
  );
  t.strictSame(found, [
    { name: 'replica-1', term: 2, startMs: 10, endMs: 20 },
    { name: 'replica-2', term: 3, startMs: 20, endMs: 30 },
    { name: '', term: 0, startMs: 30, endMs: 50 },
  ]);
  t.end();
});
