/**
 * The `hasleader` metadata, which Go clients set with `WithRequireLeader` (S53). Such a call fails
 * once the member has had no leader for three election timeouts. etcd rejects it in every election,
 * which would fail requests in a rolling restart. A unary call that has started runs on, because
 * "no leader" tells the client that its write had no effect.
 */
import type { Call, Implementation, Receiver } from './grpc';
import { refusal } from './refusals';
import type { ServedMember } from './served-member';

const nothing = (): undefined => undefined;
/** Discards the requests of a rejected call. */
export const REJECTED: Receiver<object> = {
  receive: nothing,
  finished: nothing,
  drained: nothing,
  closed: nothing,
};

/** Makes a method honour `hasleader`. */
export function withLeaderCheck(
  member: ServedMember,
  { method, open }: Implementation,
): Implementation {
  const openChecked: Implementation['open'] = (call) => {
    if (call.metadata['hasleader'] !== 'true') return open(call);
    if (!member.health.hasLeader()) {
      call.end(refusal('noLeader'));
      return REJECTED;
    }
    if (method.kind !== 'unary') return whileLed(member, call, open(call));
    return member.knowsLeader() ? open(call) : afterElection(member, call, open(call));
  };
  return { method, open: openChecked };
}

/** Ends a stream when the leader is lost. */
function whileLed(
  { health }: ServedMember,
  call: Call<object>,
  receiver: Receiver<object>,
): Receiver<object> {
  const unsubscribe = health.onChange((hasLeader) => {
    if (!hasLeader) call.end(refusal('noLeader'));
  });
  return {
    receive: (request) => receiver.receive(request),
    finished: () => receiver.finished(),
    drained: () => receiver.drained(),
    closed: () => {
      unsubscribe();
      receiver.closed();
    },
  };
}

/** Starts a unary call when the election has a winner. Until then it can fail without effect. */
function afterElection(
  { health, store }: ServedMember,
  call: Call<object>,
  receiver: Receiver<object>,
): Receiver<object> {
  let isWaiting = true;
  const stopWaiting = (next: () => void): void => {
    if (!isWaiting) return;
    isWaiting = false;
    unsubscribe();
    next();
  };
  const reject = (): void => stopWaiting(() => call.end(refusal('noLeader')));
  const start = (): void => stopWaiting(() => receiver.finished());
  const unsubscribe = health.onChange((hasLeader) => {
    if (!hasLeader) reject();
  });
  return {
    receive: (request) => receiver.receive(request),
    finished: () => {
      call.trace?.enter('election');
      // A linearizable read returns as soon as a leader confirms it.
      store
        .currentRevision()
        .then(start, reject)
        .catch((error: unknown) => call.end(error));
    },
    drained: () => receiver.drained(),
    closed: () => {
      stopWaiting(nothing);
      receiver.closed();
    },
  };
}
