/** Options of `connectStore`. It runs against real replicas in testing/cluster. */
import t from 'tap';
import { connectStore, storeError } from '../../store-entry';

t.test('bad options are rejected by name', (t) => {
  const endpoints = ['127.0.0.1:1'];
  const cases = [
    [{}, /either dataDir or endpoints/],
    [{ dataDir: 'a', endpoints }, /either dataDir or endpoints/],
    [{ datadir: 'a' }, /unknown option "datadir"/],
    [{ endpoints: [] }, /non-empty array/],
    [{ endpoints: '127.0.0.1:1' }, /non-empty array/],
    [{ endpoints: ['127.0.0.1'] }, /host:port/],
    [{ endpoints }, /requires ca or insecurePlaintext/],
    [{ endpoints, ca: 'a', cert: 'b' }, /cert and key go together/],
    [{ dataDir: 'a', user: 'eve' }, /user and password go together/],
    [{ dataDir: 'a', user: 'eve', password: 1234 }, /"password" must be a string$/],
    [{ dataDir: 'a', requestTimeoutMs: '5s' }, /positive number/],
    ['.keelson', /expected an object of options/],
    [{ dataDir: '~/a' }, /"dataDir" is '~.a'. No shell has expanded ~/],
    [{ endpoints, followMembers: 'no' }, /"followMembers" must be true or false/],
    [{ dataDir: 7 }, /"dataDir" must be a non-empty string/],
    [{ endpoints, insecurePlaintext: 'true' }, /"insecurePlaintext" must be true or false/],
    [{ endpoints, key: '-----BEGIN PRIVATE KEY-----' }, /"key" must be the path .* content$/],
    [{ endpoints, ca: '' }, /"ca" must be a non-empty string/],
    [{ endpoints, ca: Buffer.from('a') }, /"ca" must be the path/],
  ] as const;
  for (const [options, message] of cases) {
    t.throws(() => connectStore(options as never), { name: 'TypeError', message });
  }
  t.end();
});

t.test('storeError rejects what is not a code', (t) => {
  t.match(storeError('STORE_TIMEOUT', 'late'), { retriable: true, outcome: 'unknown' });
  t.throws(() => storeError('TIMEOUT' as never, 'late'), /"code" must be a key of STORE_ERRORS/);
  t.end();
});
