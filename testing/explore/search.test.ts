/** How a search orders its runs and confirms a failure, on made-up recordings. */
import t from 'tap';
import { RealClock } from '../../base/node';
import { CleanRuns } from './clean-runs';
import { learnBaseline } from './model/baseline';
import { quietMsOf } from './model/pauses';
import type { Plan } from './model/plans';
import type { Recording, Symptom } from './model/recording';
import type { RunRequest } from './model/run-request';
import type { Scenario } from './model/scenario';
import { checkSelection, selectPlans } from './model/selection';
import { isMostlyUnstable } from './report/instability';
import type { PlanResult } from './report/report';
import { RunPool, type RunKind } from './run/pool';
import { Trials } from './trials';

const timing = { quietMs: 500, patienceMs: 5000, retryDelayMs: 60_000, timeoutMs: 1 };
const SCENARIO = {
  steps: [{ number: 1 }],
  manifests: [],
  images: {},
  ignore: new Set(),
  timing,
} as unknown as Scenario;

const CLEAN: Recording = {
  changes: [],
  operatorWrites: new Map(),
  stepWrites: new Set(),
  watched: new Map(),
  durationsMs: new Map(),
  pausesMs: new Map(),
  differences: new Map(),
  timeline: [],
  findings: [],
  output: [],
  symptoms: [],
  longestIdleMs: 0,
  lastStep: 1,
  wasDisturbed: false,
  isReplay: false,
};

/** A word is a symptom, or for a run without one, its longest pause. */
function recordingOf(word: string, { plan, isReplay = false }: RunRequest): Recording {
  const symptom: Symptom = { type: 'exit', message: word, signature: word };
  const symptoms = /\d/.test(word) ? [] : [symptom];
  return { ...CLEAN, symptoms, isReplay, wasDisturbed: !!plan, longestIdleMs: Number(word) };
}

/** Tries one plan. A disturbed run takes the next of `runs`, which must all be used. */
async function outcomeOf(runs: string, cleanRuns = '', earlier: readonly string[] = []) {
  const words = runs.split(' ');
  const cleanWords = cleanRuns.split(' ');
  const run = (request: RunRequest) => {
    const word = request.plan ? words.shift()! : cleanWords.shift() || '0';
    t.equal(word.endsWith('!'), request.isReplay === true, `${runs}: only replays wait long`);
    return Promise.resolve(recordingOf(word.replace('!', ''), request));
  };
  const pool = new RunPool({ size: 1, activeMax: 1, runnerOf: () => run });
  const clean = new CleanRuns(learnBaseline(SCENARIO, [CLEAN]), SCENARIO, pool);
  for (const word of earlier) clean.add(recordingOf(word, { scenario: SCENARIO }));
  const parts = { scenario: SCENARIO, clock: new RealClock(), onReplay: () => undefined };
  const disturbance = { kind: 'down', firstStep: 1, lastStep: 1 } as const;
  const plan: Plan = { id: 'down-0', disturbance, step: 1, isRare: false, unseenSteps: [] };
  const result = await new Trials({ ...parts, clean, pool }).try(plan, () => true);
  t.same(words, [], runs);
  return [result?.status, result?.pauseMs ?? result?.symptoms[0]?.message, clean.races.length];
}

t.test('a failure must recur, outlast late retries, and be absent from clean runs', async (t) => {
  t.same(await outcomeOf('0'), ['passed', undefined, 0]);
  t.same(await outcomeOf('missing missing missing!'), ['failed', 'missing', 0]);
  t.same(await outcomeOf('missing 0 missing 0! missing!'), ['failed', 'missing', 0]);
  t.same(await outcomeOf('missing 0 extra'), ['unconfirmed', 'missing', 0]);
  t.same(await outcomeOf('missing missing 60000!'), ['slow', 60_000, 0]);
  t.same(await outcomeOf('missing missing 500! 500!'), ['unconfirmed', 'missing', 0]);
  t.same(await outcomeOf('missing missing extra! extra!'), ['failed', 'extra', 0]);
  t.same(await outcomeOf('missing missing extra! 500!'), ['unconfirmed', 'missing', 0]);
  t.same(await outcomeOf('missing missing 0', '0 missing'), ['passed', undefined, 1]);
  t.same(await outcomeOf('missing missing missing missing', 'missing'), ['unstable', 'missing', 1]);
  t.same(await outcomeOf('missing missing missing!', 'extra'), ['failed', 'missing', 1]);
});

t.test('one crash without a disturbance excuses no other, unless it recurs', async (t) => {
  t.same(await outcomeOf('exit exit exit!', '', ['exit']), ['failed', 'exit', 1]);
  t.same(await outcomeOf('exit exit exit', '', ['exit', 'exit']), ['unstable', 'exit', 1]);
  t.same(await outcomeOf('exit exit exit exit', 'exit', ['exit']), ['unstable', 'exit', 1]);
});

t.test('a finding of the server that only some of the first runs have is a race', (t) => {
  const runs = ['always', 'always once', 'always'].map((kinds) => {
    const findings = kinds.split(' ').map((kind) => ({ kind, message: kind }));
    return { ...CLEAN, findings } as unknown as Recording;
  });
  const { races } = new CleanRuns(learnBaseline(SCENARIO, runs), SCENARIO, undefined as never);
  t.same(
    races.flatMap(({ symptoms }) => symptoms.map(({ message }) => message)),
    ['once'],
  );
  t.end();
});

t.test('a short search is mostly unstable too, whatever its budget has skipped', (t) => {
  const plans = (...counts: number[]) =>
    ['unstable', 'passed', 'skipped'].flatMap((status, index) =>
      Array<PlanResult>(counts[index] ?? 0).fill({ status } as PlanResult),
    );
  t.same([plans(4, 2, 9), plans(3, 3), plans(3, 0, 9)].map(isMostlyUnstable), [true, false, false]);
  t.end();
});

t.test('runs start while others wait, and long ones leave room for plans', async (t) => {
  const idlers: ((isIdle: boolean) => void)[] = [];
  const started: string[] = [];
  const ends = new Map<string, () => void>();
  const pool = new RunPool({
    size: 3,
    activeMax: 1,
    runnerOf: (_, onIdle) => (idlers.push(onIdle), () => Promise.resolve(CLEAN)),
  });
  const uses = ['long 1', 'long 2', 'plan 1', 'plan 2', 'check 1'].map((name) =>
    pool.use(name.split(' ')[0] as RunKind, () => {
      started.push(name);
      return new Promise<void>((resolve) => ends.set(name, resolve));
    }),
  );
  const startedAfter = async (action: () => unknown) => {
    action();
    await new Promise(setImmediate);
    return started.splice(0);
  };
  t.same(await startedAfter(() => undefined), ['long 1']);
  t.same(await startedAfter(() => idlers[0]!(true)), ['check 1']);
  t.same(await startedAfter(() => idlers[1]!(true)), ['plan 1']);
  t.same(await startedAfter(() => idlers[2]!(true)), [], 'the pool is full');
  t.same(await startedAfter(ends.get('check 1')!), ['plan 2']);
  t.same(await startedAfter(ends.get('plan 2')!), ['long 2']);
  for (const end of ends.values()) end();
  await Promise.all(uses);
});

t.test('any prefix of the plans is spread over steps and writes, and the start is last', (t) => {
  const plans = ['kill', 'error'].flatMap((kind) =>
    ['0 secrets', '1 pods', '1 pods', '1 jobs', '3 pods'].map((text) => {
      const [step, resource] = text.split(' ');
      const disturbance = { kind, point: { resource } };
      return { id: `${kind} ${text}`, step: Number(step), disturbance } as Plan;
    }),
  );
  const select = (...steps: number[]) =>
    selectPlans(plans, { plans: [], steps }, { writingSteps: [1, 3] }).map(({ id }) => id);
  t.same(select().slice(0, 3), ['kill 1 pods', 'error 1 jobs', 'kill 3 pods']);
  t.same(select().slice(-2), ['kill 0 secrets', 'error 0 secrets']);
  t.same(select(0, 4), ['kill 3 pods', 'error 3 pods', 'kill 0 secrets', 'error 0 secrets']);
  const lateStart = { plans: [], steps: [0] };
  t.throws(() => selectPlans([], lateStart, { writingSteps: [] }), /nothing to disturb in step 0/);
  t.throws(() => checkSelection({ plans: [], steps: [2] }, SCENARIO), /no step 2: expected 1 to 1/);
  t.end();
});

t.test("a step's wait is learned from the operator's pauses in it", (t) => {
  const runs = [100, 1000].map((ms) => ({ pausesMs: new Map([[1, ms]]).set(2, 4 * ms) }));
  t.same(
    [1, 2, 3].map((step) => quietMsOf(step, runs, timing)),
    [2000, 5000, 500],
  );
  t.end();
});
