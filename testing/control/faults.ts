/** `k.faults`: fault injection through the `/keelson/v1/faults` routes. */
import type { FaultSpec, FaultStatus, HeldRequest } from '../../apiserver/control';
import { apiFaultCalls } from '../../admin/api/fault-calls';
import {
  faultsHandle,
  type FaultHandle,
  type FaultsHandle,
  type Releasable,
} from '../../base/faults/handle';
import type { ClientFor } from './wait-for';

/** A request that a `hold` fault is holding. */
export interface Held extends HeldRequest, Releasable {}

/** An installed fault. */
export interface Fault extends FaultHandle<FaultStatus, Held> {
  readonly id: string;
}

/** The faults of one server. */
export interface Faults extends FaultsHandle<FaultSpec, FaultStatus, Fault> {
  /** The fault is in effect, also on open watches, when this resolves. */
  add(spec: FaultSpec): Promise<Fault>;
}

/** Implements {@link Faults}. */
export function faultsOf(clientFor: ClientFor): Faults {
  return faultsHandle('faults', (method) => apiFaultCalls(clientFor(method)));
}
