/** Generated sequences of writes against the real server, and tests of the comparison itself. */
import t from 'tap';
import { isLongRun } from '../../../../base/test-support/run-size';
import { isUnexplained } from '../run';
import { findReference } from '../servers/reference';
import { compareSequence } from './compare';
import { mask } from './masks';
import type { StepRecord } from './play';
import { countStates, describeDifferences } from './report';
import { compareSequences } from './run';
import type { Sequence } from './sequence';

t.setTimeout(1_800_000);

const get = { kind: 'call', verb: 'get', subresource: '', changes: [], options: {}, headers: {} };
const twoSteps = {
  target: { name: 'map' },
  manifest: {},
  steps: [get, get],
} as unknown as Sequence;

/** A step that shows a revision, which is new unless `isStored` is false. */
function shown(second: number, revision: number, { isStored = true, time = second } = {}) {
  const entry = {
    manager: 'a',
    time: new Date(2e12 + time * 1000).toISOString().replace('.000', ''),
  };
  const object = { metadata: { resourceVersion: String(revision), managedFields: [entry] } };
  return {
    response: { code: 200, warnings: [], text: JSON.stringify(object) },
    events: isStored ? [{ type: 'MODIFIED', object }] : [],
    audit: '[]',
    seconds: [2e9 + second, 2e9 + second],
  } satisfies StepRecord;
}

function failed(code: number, message: string) {
  const response = { code, warnings: [], text: JSON.stringify({ message }) };
  return { ...shown(1, 0, { isStored: false }), response };
}

t.test('revisions and times are compared by their step, and matched messages exactly', (t) => {
  const written = shown(11, 21);
  const cases: [StepRecord, StepRecord, string[]][] = [
    [shown(1, 6), written, []],
    [shown(1, 5, { isStored: false, time: 0 }), written, ['body', 'body']],
    [shown(1, 6, { time: 0 }), written, ['body']],
    [{ ...shown(1, 6), audit: '[{"verb":"get"}]' }, written, ['audit']],
    [
      { ...shown(1, 6), events: [{ ...shown(1, 6).events[0], type: 'ADDED' }] },
      written,
      ['events'],
    ],
    [failed(409, 'taken'), failed(409, 'exists'), ['message']],
    [failed(400, 'bad'), failed(400, 'wrong'), []],
  ];
  for (const [ours, theirs, aspects] of cases) {
    const { findings } = compareSequence(
      twoSteps,
      mask(twoSteps, [shown(0, 5), ours], 'n1'),
      mask(twoSteps, [shown(10, 20), theirs], 'n1'),
    );
    t.same(
      findings.filter(isUnexplained).map(({ aspect }) => aspect),
      aspects,
    );
  }
  t.end();
});

const binary = findReference('1.34');
const COUNT = isLongRun ? 2000 : 240;
const replay = `npm run diff:kubernetes -- --against 1.34 --sequences ${COUNT} --seed test`;

t.test("sequences of writes get kube-apiserver's verdicts", { skip: binary.skip }, async (t) => {
  const results = await compareSequences(binary, { seed: 'test', count: COUNT, kind: 'memory' });
  t.same(describeDifferences(results), [], replay);
  const counts = countStates(results);
  for (const state of ['absent', 'present', 'terminating', 'deleted', 'recreated']) {
    const { accepted = 0, rejected = 0 } = counts.get(state) ?? {};
    t.ok(Math.min(accepted, rejected) > COUNT / 10, `requests succeed and fail when ${state}`);
  }
});
