/** Generated lists and watches against the real server, and tests of the comparison itself. */
import t from 'tap';
import { isLongRun } from '../../../../base/test-support/run-size';
import { findReference } from '../servers/reference';
import { compareReads } from './compare';
import { FAMILIES, type ReadCase } from './generator';
import { describeDifferences, unfilledFields } from './report';
import { isUnexplained, resultOf } from './run';

t.setTimeout(1_800_000);

t.test('any other line is a difference', (t) => {
  const read: ReadCase = { family: 'lists', path: '/api/v1/pods', parameters: [] };
  const outcome = (...lines: string[]) => ({ lines, warnings: '' });
  const listed = outcome('200:', 'a', 'b');
  const rejected = outcome('400: no');
  for (const [real, test, durable, fails] of [
    [listed, listed, listed, false],
    [listed, outcome('200:', 'b', 'a'), listed, true],
    [listed, listed, outcome('200:', 'a'), true],
    [rejected, outcome('400: never'), rejected, true],
    [rejected, rejected, listed, true],
    [rejected, listed, rejected, true],
  ] as const) {
    t.equal(isUnexplained(resultOf(read, { real, test, durable }, [])), fails);
  }
  t.end();
});

t.test('an allowed difference has exactly the lines of an equivalent request', (t) => {
  const read: ReadCase = { family: 'watches', path: '/api/v1/pods', parameters: [] };
  const events = ['200:', 'ADDED a', 'DELETED a', 'open'];
  const failed = ['200:', 'ERROR 500', 'ended'];
  const expired = ['200:', 'ERROR 410', 'ended'];
  const empty = ['200:', 'open'];
  for (const [server, real, ours, lines, fails] of [
    ['durable', expired, events, events, false],
    ['test', expired, events, events, true],
    ['durable', expired, empty, events, true],
    ['durable', expired, ['200:', 'ADDED a', 'open'], events, true],
    ['durable', expired, failed, events, true],
    ['durable', expired, failed, failed, true],
    ['test', empty, events, events, false],
    ['test', empty, failed, events, true],
  ] as const) {
    const upstream = { lines: real, warnings: '' };
    const alike = { real: upstream, test: upstream, durable: upstream };
    const outcomes = { ...alike, [server]: { lines: ours, warnings: '' } };
    const expected = { lines, reason: 'listed', isResumed: real === expired };
    t.equal(isUnexplained(resultOf(read, outcomes, [expected])), fails, ours.join());
  }
  t.end();
});

const binary = findReference('1.34');
const COUNT = isLongRun ? 20_000 : 1_000;
const replay = `npm run diff:kubernetes -- --against 1.34 --reads ${COUNT} --seed test`;

t.test('lists and watches are those of kube-apiserver', { skip: binary.skip }, async (t) => {
  const { world, results } = await compareReads(binary, { seed: 'test', count: COUNT });
  t.same(describeDifferences(results), [], replay);
  t.same(unfilledFields(world), ['/api/v1/pods status.podIPs'], 'Kubernetes never fills this one');
  for (const family of FAMILIES) {
    const own = results.filter(({ read }) => read.family === family);
    const withObjects = own.filter(({ real }) => real.some((line) => line.includes('/a ')));
    t.ok(withObjects.length > own.length / 20, `${family} return objects`);
    const isRejected = own.some(({ real }) => real[0]?.startsWith('4'));
    t.equal(isRejected, family !== 'live watches', `${family} are valid and invalid`);
  }
});
