/** The calls of a cluster's handle that reach the store's keys. */
import { checkFields, rejectExtra, required } from '../../../base/arguments/check-fields';
import type * as Connect from '../../../runtime/library/store/connect-store';
import { BYTES } from '../../../store/client/keys';
import type { StoreCluster } from '../cluster';
import type { Session } from './session';

/** Implements `connect` and `history`. */
export function storeCalls(
  session: Session,
  dataDir: string,
): Pick<StoreCluster, 'connect' | 'history'> {
  return {
    connect: (...extra: unknown[]) => {
      session.checkRunning('connect');
      rejectExtra('connect', extra, 'For options, call connectStore({ dataDir }).');
      // Loaded here, because most tests of the Kubernetes API need no client of the store.
      const { connectAs } =
        require('../../../runtime/library/store/connect-store') as typeof Connect;
      const client = connectAs('test', { dataDir });
      session.own(client);
      return client;
    },
    history: async (query) => {
      session.checkRunning('history');
      const { key } = checkFields('history', query, { key: required(BYTES) });
      const { items, ...rest } = await session.thread.call('keyHistory', key);
      // A Buffer arrives from a thread as a Uint8Array.
      return { ...rest, items: items.map((each) => ({ ...each, value: Buffer.from(each.value) })) };
    },
  };
}
