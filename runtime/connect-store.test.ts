/** Options of `connectStore`. It runs against real replicas in testing/cluster. */
import t from 'tap';
import { connectStore } from './store-entry';

t.test('bad options are rejected by name', (t) => {
  const endpoints = ['127.0.0.1:1'];
  const cases = [
    [{}, /either dataDir or endpoints/],
    [{ dataDir: 'a', endpoints }, /either dataDir or endpoints/],
    [{ datadir: 'a' }, /Unknown option "datadir"/],
    [{ endpoints: [] }, /non-empty array/],
    [{ endpoints: '127.0.0.1:1' }, /non-empty array/],
    [{ endpoints: ['127.0.0.1'] }, /host:port/],
    [{ endpoints }, /requires ca, cert, key and peerName/],
    [{ dataDir: 'a', requestTimeoutMs: '5s' }, /positive number/],
  ] as const;
  for (const [options, message] of cases) t.throws(() => connectStore(options as never), message);
  t.end();
});
