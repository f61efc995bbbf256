/** Goal: background work shares one budget, and only while clients wait (S77). */
import t from 'tap';
import { delay } from '../../../base/ports/clock';
import { Simulator } from '../../../base/test-support/simulator';
import { DEFAULT_TUNING } from '../../tuning';
import { MaintenanceScheduler, type Job } from './scheduler';
import { WorkBudget } from './work-budget';

const MIB = 1024 * 1024;

/** How many pieces of 10 ms each of the jobs and a download do in 3 s. */
async function piecesOf(setting: {
  isBusy: boolean;
  jobs: number;
  bytes: number;
  content?: 'files';
}) {
  const simulator = new Simulator('budget');
  const { clock } = simulator.process('a');
  const budget = new WorkBudget(clock, DEFAULT_TUNING.budget, () => setting.isBusy);
  const scheduler = new MaintenanceScheduler({
    clock,
    random: simulator.random,
    budget,
    fail: (error) => t.error(error),
  });
  const pieces = new Array<number>(setting.jobs + 1).fill(0);
  const work = (at: number) => delay(clock, 10).then(() => void (pieces[at]! += 1));
  (['verification', 'erasure'] as const).slice(0, setting.jobs).forEach((name, at) => {
    const step: Job['step'] = async ({ pause }) => {
      for (;;) await work(at + 1).then(() => pause(0, setting.bytes));
    };
    scheduler.add({ [name]: { step } });
  });
  const piece = new Uint8Array(setting.bytes);
  const next = budget.paced(() => work(0).then(() => piece), setting.content);
  const download = async () => {
    while (simulator.nowMs < 3_000) await next();
  };
  void download();
  await simulator.runFor(3_000);
  scheduler.stop();
  return pieces.map((count) => Math.round(count / 10) * 10);
}

t.test('without clients, nothing pauses', async (t) => {
  t.same(await piecesOf({ isBusy: false, jobs: 2, bytes: MIB }), [300, 300, 300]);
});

t.test('beside clients, one stream gets a third of the time, and three get half', async (t) => {
  t.same(await piecesOf({ isBusy: true, jobs: 0, bytes: MIB }), [100]);
  t.same(await piecesOf({ isBusy: true, jobs: 2, bytes: MIB }), [50, 50, 50]);
});

t.test('slow pieces pause only as long as the least rate allows', async (t) => {
  t.same(await piecesOf({ isBusy: true, jobs: 0, bytes: MIB / 16 }), [250]);
});

t.test('a transfer of files keeps 16 times that rate', async (t) => {
  t.same(await piecesOf({ isBusy: true, jobs: 0, bytes: MIB, content: 'files' }), [250]);
});

t.test('a long piece does not hold up the other jobs for long', (t) => {
  const { clock } = new Simulator('budget').process('a');
  const budget = new WorkBudget(clock, DEFAULT_TUNING.budget, () => true);
  t.equal(budget.pauseMsAfter(clock.monotonicMs() - 60_000, Infinity), 1_000);
  t.end();
});
