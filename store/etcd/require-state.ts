/**
 * Rejects calls while the member knows that its state is incomplete. It accepts no gRPC connection
 * then, but a client may have connected before the member knew, or may use the JSON gateway.
 */
import type { Implementation } from './grpc';
import { refusal } from './refusals';
import { REJECTED } from './require-leader';
import type { ServedMember } from './served-member';

/** Checks at the start of a call, and at each request of a stream, which may open a new watch. */
export function withStateCheck(
  { mayServe }: ServedMember,
  { method, open }: Implementation,
): Implementation {
  const openChecked: Implementation['open'] = (call) => {
    if (!mayServe()) {
      call.end(refusal('notCaughtUp'));
      return REJECTED;
    }
    const receiver = open(call);
    if (method.kind !== 'duplex') return receiver;
    return {
      receive: (request) =>
        mayServe() ? receiver.receive(request) : Promise.reject(refusal('notCaughtUp')),
      finished: () => receiver.finished(),
      drained: () => receiver.drained(),
      closed: () => receiver.closed(),
    };
  };
  return { method, open: openChecked };
}
