/** The requests that read keys, as calls of the store. */
import type { Traced } from '../../load/request-trace';
import type { OnPart } from '../../mvcc';
import type { RetainedHistory } from '../../retained';
import type { ClientBody, ServerBody } from '../messages';
import type { RequestStore } from './connection-access';
import type { ServedStore } from './watch-source';

/** Serves a read. A long list goes to `onPart` first, if the client accepts that. */
export function callRead(
  store: RequestStore,
  member: Pick<ServedStore, 'localRevision' | 'turns'>,
  body: Extract<ClientBody, { readonly kind: 'get' | 'list' | 'count' }>,
  trace: Traced['trace'],
  onPart?: OnPart,
): Promise<ServerBody> {
  const { revision, serializable, seenRevision } = body.read;
  // A replica that lags behind what the client has seen would let time run backwards (S50); a
  // confirmed read waits until it has caught up.
  const isBehind = seenRevision > member.localRevision();
  const read = { revision, serializable: serializable && !isBehind, trace };
  switch (body.kind) {
    case 'get':
      return store.get(body.key, read).then(({ revision, keyValue }) => {
        const isContended = member.turns.isContended(body.key);
        return { kind: 'get', revision, keyValue, isContended };
      });
    case 'list': {
      const { limit, keysOnly, withCount, selection } = body;
      const options = {
        ...read,
        limit,
        keysOnly,
        withCount,
        ...(selection && { selection }),
        ...(onPart && { onPart }),
      };
      return store.list(body.range, options).then((result) => ({ kind: 'list', ...result }));
    }
    case 'count':
      return store.count(body.range, read).then((result) => ({ kind: 'count', ...result }));
  }
}

/** A request that may read below the compact revision. */
export type RetainedBody = Extract<
  ClientBody,
  { readonly kind: 'reach' | 'retainedList' | 'retainedEvents' | 'leaseGrants' }
>;

/** Serves a read of the retained history. */
export async function callRetained(
  retained: RetainedHistory,
  body: RetainedBody,
): Promise<ServerBody> {
  switch (body.kind) {
    case 'reach':
      return { kind: 'reach', ...(await retained.reach()) };
    case 'retainedList':
      return { kind: 'list', ...(await retained.list(body)) };
    case 'retainedEvents':
      return { kind: 'retainedEvents', ...(await retained.events(body)) };
    case 'leaseGrants':
      return { kind: 'leaseGrants', revisions: await retained.leaseGrants(body.leaseIds) };
  }
}
