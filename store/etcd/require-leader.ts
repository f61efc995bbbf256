/**
 * The `hasleader` metadata, which Go clients set with `WithRequireLeader` (S53). As in etcd, such a
 * call is rejected while the member knows no leader, and such a stream ends when the member has had
 * none for three election timeouts. A unary call in flight runs on, because "no leader" tells the
 * client that its write had no effect.
 */
import type { Implementation, Receiver } from './grpc';
import { refusal } from './refusals';
import type { ServedMember } from './served-member';

const nothing = (): undefined => undefined;
/** Discards the requests of a rejected call. */
const REJECTED: Receiver<object> = {
  receive: nothing,
  finished: nothing,
  drained: nothing,
  closed: nothing,
};

/** Makes a method honour `hasleader`. */
export function withLeaderCheck(
  { knowsLeader, health }: ServedMember,
  { method, open }: Implementation,
): Implementation {
  const openChecked: Implementation['open'] = (call) => {
    if (call.metadata['hasleader'] !== 'true') return open(call);
    if (!knowsLeader()) {
      call.end(refusal('noLeader'));
      return REJECTED;
    }
    const receiver = open(call);
    if (method.kind === 'unary') return receiver;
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
  };
  return { method, open: openChecked };
}
