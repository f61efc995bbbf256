/** `npm test` stays within its time, and covers what the README promises. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { listSources } from '../build/sources';
import { PROMISED_TESTS, PROMISES } from './promises';
import { QUICK_CPU_SECONDS, quickTests, timingOf } from './select';
import { committedTimings } from './timings';

const tests = listSources().filter((file) => file.endsWith('.test.ts'));
const timings = committedTimings();
const quick = quickTests(tests, timings);

t.test('the quick files fit their budget', (t) => {
  const cpuSeconds = quick.reduce((sum, file) => sum + timingOf(file, timings).cpuSeconds, 0);
  t.ok(cpuSeconds <= QUICK_CPU_SECONDS, `${cpuSeconds} s: record the times of new files`);
  t.end();
});

t.test('each sentence of "What you can rely on" has quick tests', (t) => {
  const [, section = ''] =
    /^## What you can rely on\n([^]*?)^## /m.exec(readFileSync('README.md', 'utf8')) ?? [];
  const text = section
    .replace(/```[^]*?```/g, '')
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replace(/\s+/g, ' ')
    .trim();
  const phrases = Object.keys(PROMISES);
  t.strictSame(
    text.split(/\. |: - /).filter((sentence) => !phrases.some((each) => sentence.includes(each))),
    ['keelson has three parts'],
  );
  t.strictSame(
    phrases.filter((phrase) => !text.includes(phrase)),
    [],
  );
  t.strictSame(
    PROMISED_TESTS.filter((file) => !quick.includes(file)),
    [],
  );
  t.end();
});

t.test('listed and new files come first, and then the cheapest that fit', (t) => {
  const recorded = new Map([
    ['a/dear', { seconds: 7, cpuSeconds: 3 }],
    ['a/cheap', { seconds: 1, cpuSeconds: 1 }],
    ['a/waits', { seconds: 7.1, cpuSeconds: 0 }],
    ['tools/tidy/listed', { seconds: 60, cpuSeconds: 10 }],
  ]);
  const files = [...recorded.keys(), 'a/new', 'a/new.long.test.ts', 'testing/images/new'];
  const within = (cpuSeconds: number) =>
    quickTests(files, recorded, cpuSeconds).join(' ').replace(/\S*\//g, '');
  t.equal(within(0), 'listed new');
  t.equal(within(12.9), 'listed new');
  t.equal(within(13), 'cheap listed new');
  t.equal(within(15.9), 'cheap listed new');
  t.equal(within(16), 'dear cheap listed new');
  t.end();
});
