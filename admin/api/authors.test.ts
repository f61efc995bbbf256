/** Joining the authors that several API servers know. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { Change } from '../../apiserver/control';
import { CommandError } from '../../base/failure';
import { Authors } from './authors';
import type { CallOptions, ControlCalls } from './client';

const CHANGES = [{ revision: 1 }, { revision: 2 }] as Change[];
const usersOf = (changes: readonly Change[]) => changes.map(({ author }) => author?.user);
const serverOf = (call: (options: CallOptions) => Promise<unknown>) =>
  ({
    call: (_method: string, _path: string, options: CallOptions) => call(options),
  }) as ControlCalls;

const silent = serverOf(
  ({ signal }) => new Promise((_, reject) => signal?.addEventListener('abort', reject)),
);

function knowing(cluster: string, revision: number, user: string): ControlCalls {
  return serverOf(() => Promise.resolve({ cluster, items: [{ revision, author: { user } }] }));
}

t.test('a failed server and one of another cluster add nothing', async (t) => {
  const own = knowing('ours', 1, 'ann');
  const failed = serverOf(() => Promise.reject(new CommandError('unreachable')));
  const authors = new Authors([own, failed, knowing('theirs', 2, 'mallory')]);
  t.same(usersOf(await authors.complete(own, CHANGES)), ['ann', undefined]);
});

t.test('a silent server delays no author that is known, and a known one stays', async (t) => {
  const own = knowing('ours', 1, 'ann');
  const servers = [own, silent, knowing('ours', 2, 'bob')];
  const authors = new Authors(servers);
  t.same(usersOf(await authors.complete(own, CHANGES)), ['ann', 'bob']);
  servers.fill(silent);
  t.same(usersOf(await authors.complete(own, CHANGES)), ['ann', 'bob']);
});

t.test('a server that never accepts the connection adds nothing after the timeout', async (t) => {
  const timeout = new AbortController();
  t.capture(AbortSignal, 'timeout', () => timeout.signal);
  const own = knowing('ours', 1, 'ann');
  const completed = new Authors([own, silent]).complete(own, CHANGES);
  timeout.abort();
  t.same(usersOf(await completed), ['ann', undefined]);
});

t.test('a broken response adds nothing', async (t) => {
  const own = knowing('ours', 1, 'ann');
  const broken = [
    ...[new Error('aborted'), new SyntaxError('no JSON')].map((error) =>
      serverOf(() => Promise.reject(error)),
    ),
    ...[null, { cluster: 'ours' }].map((body) => serverOf(() => Promise.resolve(body))),
  ];
  t.same(usersOf(await new Authors([own, ...broken]).complete(own, CHANGES)), ['ann', undefined]);
});

t.test('after a timeout, a server is not waited for until it has responded', async (t) => {
  let timeout = new AbortController();
  t.capture(AbortSignal, 'timeout', () => timeout.signal);
  const expire = async () => {
    await setImmediate();
    timeout.abort();
    timeout = new AbortController();
    await setImmediate();
  };
  let state = serverOf(() => Promise.reject(new CommandError('refused')));
  let calls = 0;
  const other = serverOf((options) => {
    calls += 1;
    return state.call('GET', 'authors', options);
  });
  const own = knowing('ours', 1, 'ann');
  const authors = new Authors([own, other]);
  const users = async () => usersOf(await authors.complete(own, CHANGES));
  const usersAtOnce = () => Promise.race([users(), setImmediate('waits')]);
  await users();
  state = silent;
  t.equal(await usersAtOnce(), 'waits', 'a refusal is no timeout');
  await expire();
  for (const expected of [3, 4]) {
    t.same(await usersAtOnce(), ['ann', undefined]);
    t.same(await usersAtOnce(), ['ann', undefined]);
    t.equal(calls, expected, 'one call at a time looks for it');
    await expire();
  }
  state = knowing('ours', 2, 'bob');
  await users();
  await setImmediate();
  t.same(await users(), ['ann', 'bob']);
});
