import t from 'tap';
import type { FindingPage } from '../../apiserver/control/finding-contract';
import { formatFindings } from './format-findings';

t.test('failures are the same only if their output is', (t) => {
  const workloads = Object.entries({ a: 'disk full', b: 'wrong password', c: 'disk full' }).map(
    ([name, output]) => ({
      kind: 'not-ready',
      name,
      message: `Pod ${name} has failed`,
      remedy: '',
      evidence: [output],
    }),
  );
  t.equal(
    formatFindings({ items: [], workloads, truncated: [] } as unknown as FindingPage),
    'not-ready: Pod a has failed\n    disk full\n    The same for c.\n\n' +
      'not-ready: Pod b has failed\n    wrong password',
  );
  t.end();
});

t.test('broken migrations are the same at different times', (t) => {
  const items = ['a', 'b'].map((name, second) => ({
    kind: 'broken-migration',
    name,
    message: `widgets ${name} is stored as v1`,
    remedy: '',
    evidence: [`12:00:0${second} get by kubectl`],
  }));
  t.match(formatFindings({ items, truncated: [] } as unknown as FindingPage), 'The same for b.');
  t.end();
});
