/** What API servers add to a cluster's handle. */
import { ControlClient } from '../../../admin/api/client';
import type { ObjectQuery } from '../../../apiserver/control';
import { isRecord } from '../../../base/arguments/check-fields';
import { assert } from '../../../base/assert';
import { ApiClients } from '../../client/api-access';
import { controlApi } from '../../control/control-api';
import { checkUser } from '../../options';
import type { Cluster, StoreCluster } from '../cluster';
import type { ApiInfo } from '../host/launch';
import type { KeyQuery } from '../key-history';
import { LiveServer } from './live-server';
import type { Session } from './session';

/** Extends the handle of a store. */
export function withApi(store: StoreCluster, session: Session, api: ApiInfo): Cluster {
  const { thread, checkRunning } = session;
  const checkControl = (method: string): void => {
    checkRunning(method);
    if (!method.startsWith('faults.') || api.servers.length === 1) return;
    throw new Error(`${method}() requires a single API server: each one has its own faults`);
  };
  const live = liveServerOf(session, api);
  const clients = new ApiClients(api.url, checkRunning, () => live.url);
  session.live = live;
  session.afterStop(() => clients.close());
  session.afterStop(() => live.close());
  const control = controlApi(live, checkControl, () => thread.call('ui'), live.peers);
  const history = (query: KeyQuery | ObjectQuery): Promise<unknown> =>
    isKeyQuery(query) ? store.history(query) : control.history(query);
  return {
    ...store,
    ...clients.add('keelson-admin', api.admin),
    ...control,
    get replicas() {
      return store.replicas;
    },
    apiservers: api.servers.map(({ name }) => name),
    // The thread gives every link of such a cluster a kubeconfig.
    link: store.link.bind(store) as Cluster['link'],
    history: history as Cluster['history'],
    findings: async (options) => [
      ...(await control.findings(options)),
      ...(await store.findings()),
    ],
    addUser: async (user) => {
      checkRunning('addUser');
      const checked = checkUser(user);
      return clients.add(checked.name, await thread.call('addUser', checked));
    },
  };
}

function isKeyQuery(query: unknown): query is KeyQuery {
  return isRecord(query) && 'key' in query;
}

function liveServerOf({ thread }: Session, api: ApiInfo): LiveServer {
  const [first, ...others] = api.servers.map(({ name, url }) => ({
    name,
    url,
    control: new ControlClient({ url, tls: api.admin }),
  }));
  assert(first !== undefined, 'the cluster has an API server');
  return new LiveServer([first, ...others], () => thread.call('liveApiServers'));
}
