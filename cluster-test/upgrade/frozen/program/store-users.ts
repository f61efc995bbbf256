/** Shows the users and roles of `openStore`, which has no call that lists them. */
import type * as Library from '../../../../runtime/store-entry';
import { EVE, ROOT } from '../forms/etcd-client';

/** As the frozen listings name it. */
const WITHOUT_LOGIN = 'nobody';

const LOGINS = {
  root: { user: ROOT.username, password: ROOT.password },
  eve: { user: EVE.username, password: EVE.password },
  'eve with a wrong password': { user: EVE.username, password: ROOT.password },
  [WITHOUT_LOGIN]: {},
};

/** Deleting an absent key needs the permission to write, and leaves the revision. */
const CALLS: Record<string, (store: Library.StoreClient) => Promise<unknown>> = {
  'read /changed': (store) => store.get('/changed'),
  'read /large': (store) => store.get('/large'),
  'read /group/': (store) => store.list({ prefix: '/group/' }),
  'write /group/absent': (store) => store.delete('/group/absent'),
  'write /absent': (store) => store.delete('/absent'),
};

/** A line for each login and call, with what the member at `address` responds. */
export async function accessAt(library: typeof Library, address: string): Promise<string[]> {
  const lines: string[] = [];
  for (const [who, login] of Object.entries(LOGINS)) {
    const options = { endpoints: [address], insecurePlaintext: true, ...login };
    await using store = library.connectStore(options);
    for (const [what, call] of Object.entries(CALLS)) {
      const verdict = await call(store).then(
        () => 'allowed',
        (error: unknown) => (error as { code?: string }).code,
      );
      lines.push(`${who}, ${what}: ${verdict}`);
    }
  }
  return lines;
}
