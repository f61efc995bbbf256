import t from 'tap';
import { completedRequests } from './h2load';

const summary = (succeeded: number, failed: number) =>
  `requests: 90 total, 95 started, 90 done, ${succeeded} succeeded, ${failed} failed, 0 errored\n` +
  `status codes: ${succeeded} 2xx, 0 3xx, ${failed} 4xx, 0 5xx\n`;

t.test('only a run without failures yields a figure', (t) => {
  t.equal(completedRequests(summary(90, 0)), 90);
  for (const output of [summary(80, 10), summary(0, 0), '']) {
    t.throws(() => completedRequests(output), /failed requests/);
  }
  t.end();
});
