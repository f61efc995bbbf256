/** Random schedules over a range of seeds; `KEELSON_SEEDS=from..to` chooses another one. */
import t from 'tap';
import { observeMarks } from '../../base/mark';
import { runSchedule, type ScheduleReport } from './random-schedule';

const SEEDS = { from: 0, to: 400 };
const EVENTS = 3_000;

/**
 * Rare branches that the seeds must reach, or they test less than they seem to. Not included: a
 * snapshot overtaken by appends, which needs a response delayed to exactly the right moment
 * (core/snapshot-report.test.ts covers it).
 */
const REQUIRED_MARKS = [
  'stuck member freed',
  'preVote refused by lease',
  'requestVote refused by lease',
  'conflicting entries cut',
  'read acknowledgement after leader change',
  'leader without a quorum steps down',
  'read queued before first commit',
  'read answer to another key',
  'read asked of a member that does not lead',
  'forwarded proposal dropped',
  'uncommitted cap reached',
  'entry of an earlier term not committed by counting',
  'late storage acknowledgement ignored',
  'acknowledged write was overwritten',
  'message of an earlier term dropped',
  'campaign on the wish of the leader',
  'transfer aborted',
  'proposal dropped by a transfer',
  'forwarded proposal held by a transfer',
  'follower needs a snapshot',
  'snapshot failed',
  'snapshot report lost',
  'snapshot of what the log holds',
  'old snapshot not installed',
  'campaign waits for a snapshot',
  'install finished at open',
  'two snapshots in a row',
  'append refused without a configuration',
  'automatic leave after leader change',
  'campaign ended by a change learnt in it',
  'campaign waits for apply of a configuration change',
  'commit learnt in an election',
  'configuration change refused',
  'forwarded configuration change became an empty entry',
  'joint decided by both halves',
  'leader removed itself',
  'nonmember does not campaign',
];

t.test('no schedule breaks safety, and each healed cluster makes progress', (t) => {
  const [from = SEEDS.from, to = SEEDS.to] = (process.env['KEELSON_SEEDS'] ?? '')
    .split('..')
    .filter((part) => part !== '')
    .map(Number);
  const marks = new Map<string, number>();
  const before = observeMarks((name) => marks.set(name, (marks.get(name) ?? 0) + 1));
  const sums = new Map<keyof ScheduleReport, number>();
  for (let seed = from; seed < to; seed++) {
    try {
      const report = runSchedule(`seed ${seed}`, EVENTS);
      for (const [name, count] of Object.entries(report) as [keyof ScheduleReport, number][]) {
        sums.set(name, (sums.get(name) ?? 0) + count);
      }
    } catch (error) {
      t.error(error, `seed ${seed}: KEELSON_SEEDS=${seed}..${seed + 1} runs it again`);
    }
  }
  observeMarks(before);
  t.comment(JSON.stringify(Object.fromEntries([...sums, ...marks])));
  for (const [name, count] of sums) t.ok(count > (to - from) / 4, `${name}: ${count}`);
  // Another range is a search for failures; it may be too short to reach everything.
  const isDefault = from === SEEDS.from && to === SEEDS.to;
  for (const name of isDefault ? REQUIRED_MARKS : [])
    t.ok((marks.get(name) ?? 0) > 0, `reached: ${name}`);
  t.end();
});

t.test('a seed gives the same run again', (t) => {
  t.strictSame(runSchedule('again', EVENTS), runSchedule('again', EVENTS));
  t.end();
});
