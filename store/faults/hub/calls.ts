/** The way from a user's handle to the hub. It loads none of the hub's code. */
import type { FaultCalls } from '../../../base/faults/handle';
import type { StoreFaultSpec, StoreFaultStatus } from '../contract';

/** Makes a call of `FaultHub.call`, wherever the hub is. */
export type CallHub = (name: string, args: readonly unknown[]) => Promise<unknown>;

/** The calls behind the handles of faults. */
export function faultCallsOf(call: CallHub): FaultCalls<StoreFaultSpec, StoreFaultStatus> {
  const via =
    <Result>(name: string) =>
    (...args: unknown[]): Promise<Result> =>
      call(name, args) as Promise<Result>;
  return {
    add: via('add'),
    list: via('list'),
    clear: via('clear'),
    status: via('status'),
    wait: via('wait'),
    release: via('release'),
    remove: via('remove'),
  };
}
