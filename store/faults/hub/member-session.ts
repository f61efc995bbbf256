/**
 * The hub's side of one member: it decides on each of its requests. Faults apply in order, until
 * one of them fails the request. A request on which none fires gets its verdict at once, so such
 * requests keep their order.
 */
import { assertNever } from '../../../base/assert';
import type { Clock } from '../../../base/ports/clock';
import { STORE_ERRORS } from '../../errors';
import type { OperationResult } from '../../kv';
import type { Arrival, HubMessage, MemberMessage, MemberPort, Served, Verdict } from '../messages';
import type { SeenCall, SeenFailure, SeenResult, Sighting } from '../sighting';
import { mayAddData, subjectOf } from '../subject';
import type { Fault } from './fault';
import type { FaultSet } from './fault-set';
import { OpenWatch } from './open-watch';
import { LoggedRequest, type RequestLog } from './request-log';
import type { StoreActions } from './store-actions';

/** What all members share. */
export interface SessionHost {
  readonly clock: Clock;
  readonly faults: FaultSet;
  readonly actions: StoreActions;
  readonly log: RequestLog;
  /** Returns the id of a new request's sightings. */
  onArrival(arrival: Arrival): number;
  publish(sighting: Sighting): void;
}

interface Tracked {
  /** The id of its sightings. */
  readonly id: number;
  readonly call: SeenCall;
  readonly request: LoggedRequest;
  /** What the store did, once that is known. */
  result?: SeenResult | undefined;
  wasHeld?: true;
  watch?: OpenWatch;
}

type Decision = Omit<Verdict, 'kind' | 'id'>;

/** Serves one member until it ends. */
export class MemberSession implements MemberPort {
  readonly #host: SessionHost;
  readonly #send: (message: HubMessage) => void;
  readonly #closed = new AbortController();
  /** Pending requests and open watches, by the member's ids. */
  readonly #tracked = new Map<number, Tracked>();

  constructor(host: SessionHost, send: (message: HubMessage) => void) {
    this.#host = host;
    this.#send = send;
  }

  receive(message: MemberMessage): void {
    const { id } = message;
    const tracked = this.#tracked.get(id);
    // Neither promise is awaited: a held request must not delay the next message.
    if (message.kind === 'request') void this.#arrive(message);
    else if (message.kind === 'pass') this.#send({ kind: 'verdict', id });
    else if (tracked === undefined) return;
    else if (message.kind === 'served') void this.#serve(tracked, message);
    else if (message.kind === 'watch-done') tracked.watch?.confirm(message.next);
    else if (message.kind === 'watch-sent') this.#host.publish({ ...message, id: tracked.id });
    else this.#end(id, message.failure);
  }

  close(): void {
    this.#closed.abort();
    for (const id of this.#tracked.keys()) this.#end(id);
  }

  async #arrive(arrival: Arrival): Promise<void> {
    const { clock, faults, log } = this.#host;
    const { client, call, writeId } = arrival;
    const request = new LoggedRequest(subjectOf(client, call), clock.wallMs());
    const id = this.#host.onArrival(arrival);
    const { operation } = request.subject;
    log.add(request);
    this.#tracked.set(arrival.id, { id, call, request });
    this.#host.publish({
      kind: 'request',
      id,
      client,
      operation,
      call,
      ...(writeId && { writeId }),
    });
    let decision: Decision = {};
    for (const fault of faults.all) {
      if (!canAffect(fault, arrival) || !fault.firesOn(request, 'arrival')) continue;
      decision = { ...decision, ...(await this.#applyBefore(fault, request)), catchesUp: true };
      if (decision.failure !== undefined || !this.#tracked.has(arrival.id)) break;
    }
    if (decision.failure !== undefined) this.#end(arrival.id, seenFailure(decision.failure));
    this.#send({ kind: 'verdict', id: arrival.id, ...decision });
  }

  async #applyBefore(fault: Fault, request: LoggedRequest): Promise<Decision> {
    const { clock, faults, actions } = this.#host;
    const { spec, id: faultId } = fault;
    const { signal } = this.#closed;
    switch (spec.action) {
      case 'error':
        return { failure: { code: spec.code ?? 'STORE_OVERLOADED', faultId } };
      case 'timeout':
        return { failure: { code: 'STORE_TIMEOUT', faultId } };
      case 'hold':
      case 'delay':
        if (spec.action === 'hold') await fault.hold(request.shown, signal);
        else await fault.sleep(clock, fault.rule.drawMs(), signal);
        return spec.dropAbandoned === true ? { dropper: faultId } : {};
      case 'compact':
        await faults.tolerate(fault, actions.compact());
        return {};
      case 'expire-lease':
        await faults.tolerate(fault, actions.expireLeases([request.subject.client]));
        return {};
      default:
        // The other actions apply to a stored write or an open watch.
        return {};
    }
  }

  async #serve(tracked: Tracked, { id, result, failure }: Served): Promise<void> {
    const { faults, actions, clock } = this.#host;
    const { request, call } = tracked;
    tracked.result = result;
    actions.note(request.subject.client, call, result);
    if (result?.kind === 'watch') {
      this.#respond(tracked);
      tracked.watch = new OpenWatch(request, clock, (kind) => this.#send({ kind, id }));
      faults.onWatchOpened(tracked.watch);
      this.#send({ kind: 'verdict', id });
      return;
    }
    let lost: Verdict['failure'];
    for (const fault of result !== undefined && hasWritten(result) ? faults.all : []) {
      if (lost !== undefined || !fault.firesOn(request, 'commit')) continue;
      if (fault.spec.action === 'commit-then-hold') {
        tracked.wasHeld = true;
        await fault.hold(request.shown, this.#closed.signal);
      } else lost = { code: 'STORE_TIMEOUT', faultId: fault.id };
    }
    this.#end(id, lost === undefined ? failure : seenFailure(lost));
    this.#send({ kind: 'verdict', id, ...(lost && { failure: lost }) });
  }

  /** Ends a request or a watch, unless it has already ended. */
  #end(id: number, failure?: SeenFailure): void {
    const tracked = this.#tracked.get(id);
    if (tracked === undefined) return;
    this.#tracked.delete(id);
    const { watch, request } = tracked;
    if (watch === undefined) {
      this.#respond(tracked, failure);
      return;
    }
    watch.end();
    this.#host.faults.watches.delete(watch);
    if (failure !== undefined) request.outcome = failure.code;
    this.#host.publish({ kind: 'watch-end', id: tracked.id, ...(failure && { failure }) });
  }

  #respond({ id, request, result, wasHeld }: Tracked, failure?: SeenFailure): void {
    const outcome = { ...(result && { result }), ...(failure && { failure }) };
    request.settle(outcome);
    this.#host.publish({ kind: 'response', id, ...outcome, ...(wasHeld && { wasHeld }) });
  }
}

/** A real store fails no watch in these ways, and rejects no write that it may have applied. */
function canAffect({ spec }: Fault, { call, isRepeat }: Arrival): boolean {
  if (spec.action !== 'error' && spec.action !== 'timeout') return true;
  if (call.kind === 'watch') return false;
  if (spec.action !== 'error') return true;
  return isRepeat !== true && (spec.code !== 'STORE_NO_SPACE' || mayAddData(call));
}

function seenFailure({ code }: NonNullable<Verdict['failure']>): SeenFailure {
  return { code, outcome: STORE_ERRORS[code].outcome };
}

function hasWritten(result: SeenResult): boolean {
  if (result.kind === 'keys') return result.result.results.some(isWrite);
  return result.kind === 'grant' || result.kind === 'revoke';
}

function isWrite(result: OperationResult): boolean {
  switch (result.kind) {
    case 'put':
    case 'deleteRange':
      return true;
    case 'range':
      return false;
    case 'txn':
      return result.result.results.some(isWrite);
    default:
      return assertNever(result);
  }
}
