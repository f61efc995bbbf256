/** The requests that go through the log, as calls of the store. */
import type { OptimisticResult } from '../../kv';
import type { WriteAttempt } from '../../write-id';
import type { ClientBody, ServerBody } from '../messages';
import type { RequestStore } from './connection-access';

/** A request that writes, or that opens the session for writes. */
export type WriteBody = Extract<
  ClientBody,
  {
    readonly kind:
      | ('optimisticPut' | 'optimisticDelete' | 'txn' | 'compact')
      | ('grantLease' | 'revokeLease' | 'openSession');
  }
>;

/** Serves a write request. */
export function callWrite(
  store: RequestStore,
  body: WriteBody,
  { writeId, isRepeat, timeoutMs }: WriteAttempt,
  trace: WriteAttempt['trace'],
): Promise<ServerBody> {
  const attempt = { writeId, isRepeat, timeoutMs, trace };
  switch (body.kind) {
    case 'optimisticPut': {
      const { key, value, expectedModRevision, leaseId, quotaExemption } = body;
      const options = { leaseId, quotaExemption, writeId, isRepeat, timeoutMs, trace };
      return store.optimisticPut(key, value, expectedModRevision, options).then(optimisticResponse);
    }
    case 'optimisticDelete':
      return store
        .optimisticDelete(body.key, body.expectedModRevision, attempt)
        .then(optimisticResponse);
    case 'txn':
      return store.txn(body.txn, attempt).then((result) => ({ kind: 'txn', result }));
    case 'compact':
      return store
        .compact(body.revision, attempt)
        .then(({ revision }) => ({ kind: 'revision', revision }));
    case 'grantLease':
      return store
        .grantLease(body.ttlSeconds, { leaseId: body.leaseId, writeId, isRepeat, timeoutMs, trace })
        .then((grant) => ({ kind: 'lease', ...grant }));
    case 'revokeLease':
      return store
        .revokeLease(body.leaseId, attempt)
        .then(({ revision }) => ({ kind: 'revision', revision }));
    case 'openSession':
      return store.openSession().then((session) => ({ kind: 'session', session }));
  }
}

function optimisticResponse(result: OptimisticResult): ServerBody {
  const { revision, succeeded } = result;
  const keyValue = result.succeeded ? result.previous : result.keyValue;
  return { kind: 'optimistic', revision, succeeded, keyValue };
}
