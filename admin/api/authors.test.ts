/** Joining the authors that several API servers know. */
import t from 'tap';
import type { Change } from '../../apiserver/control';
import { CommandError } from '../../base/failure';
import { Authors } from './authors';
import type { CallOptions, ControlCalls } from './client';

const CHANGES = [{ revision: 1 }, { revision: 2 }] as Change[];
const usersOf = (changes: readonly Change[]) => changes.map(({ author }) => author?.user);
const serverOf = (call: (options: CallOptions) => Promise<object>) =>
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
