/**
 * Applies faults to a request, after authentication and before flow control, so that a held
 * request occupies no seat. Faults apply in order, until one of them fails the request.
 */
import { isProbe, type Handler, type OpenContext } from '../../http';
import type { ApiResponse } from '../../machinery/api-handler';
import { ApiError, serviceUnavailable, timeout } from '../../machinery/status';
import type { ControlDependencies } from '../dependencies';
import { WRITE_VERBS } from '../match';
import { CONNECTION_RESET } from '../observation/failure';
import type { RequestSubject } from '../inspection/contract';
import { noteFault, subjectOf } from '../subject';
import { peekCreatedName } from './created-name';
import type { Fault } from './fault';
import type { FaultSet } from './fault-set';
import { injectedError } from './injected-error';
import type { Rule } from './rule';
import { compactNow, staleFreshness } from './store-faults';

/** Creating a review stores nothing. */
const REVIEW_GROUPS = ['authentication.k8s.io', 'authorization.k8s.io'];

/** One request on a server that has faults. */
export class FaultedRequest {
  readonly #dependencies: ControlDependencies;
  readonly #faults: FaultSet;
  readonly #context: OpenContext;
  #subject: RequestSubject;

  constructor(dependencies: ControlDependencies, faults: FaultSet, context: OpenContext) {
    this.#dependencies = dependencies;
    this.#faults = faults;
    this.#context = context;
    this.#subject = subjectOf(context);
  }

  async serve(next: Handler): Promise<ApiResponse> {
    const faults = await this.#matchingFaults();
    const rules = faults.flatMap((fault) => fault.rules.map((rule) => ({ fault, rule })));
    for (const { fault, rule } of rules) await this.#applyBefore(fault, rule);
    const response = await next(this.#context);
    if (!this.#isCommittedWrite(response)) return response;
    for (const { fault, rule } of rules) {
      if (rule.spec.action !== 'commit-then-timeout' || !this.#fires(fault, rule)) continue;
      const { body } = response;
      if (!(body instanceof Uint8Array)) await body[Symbol.asyncIterator]().return?.();
      this.#fail(timeout());
    }
    return response;
  }

  async #matchingFaults(): Promise<readonly Fault[]> {
    const { verb, name, path } = this.#subject;
    const candidates = this.#faults.all
      .filter(({ spec }) => !isProbe(path) || spec.action === 'unreachable')
      .filter(({ matcher }) => matcher.matchesExceptName(this.#subject));
    if (candidates.length > 0 && verb === 'create' && name === '') {
      const { requestBodyBytesMax } = this.#dependencies.limits;
      this.#context.record.objectName = await peekCreatedName(this.#context, requestBodyBytesMax);
      this.#subject = subjectOf(this.#context);
    }
    return candidates.filter(({ matcher }) => matcher.matches(this.#subject));
  }

  async #applyBefore(fault: Fault, rule: Rule): Promise<void> {
    const { clock, kv, storages } = this.#dependencies;
    const { signal } = this.#context;
    const { spec } = rule;
    switch (spec.action) {
      case 'error':
        if (this.#fires(fault, rule)) this.#fail(injectedError(spec, this.#subject, fault.id));
        return;
      case 'connection-reset':
        if (this.#fires(fault, rule)) this.#resetConnection();
        return;
      case 'delay':
        if (this.#fires(fault, rule))
          await this.#pause(fault, fault.sleep(clock, rule.drawMs(), signal));
        return;
      case 'hold':
        if (this.#fires(fault, rule)) await this.#pause(fault, fault.hold(this.#subject, signal));
        return;
      case 'compact':
        if (this.#fires(fault, rule)) await compactNow(kv, storages);
        return;
      case 'unreachable':
        if (clock.monotonicMs() < fault.outageEndMs) noteFault(this.#context, fault.id);
        else if (this.#fires(fault, rule)) this.#faults.beginOutage(fault, rule);
        else return;
        return this.#resetConnection();
      case 'stale-read': {
        const freshness = await staleFreshness(kv, this.#context, (current) =>
          spec.revisions === undefined ? fault.revision : current - spec.revisions,
        );
        if (freshness !== undefined && this.#fires(fault, rule))
          this.#context.freshness = freshness;
        return;
      }
      default:
      // The other actions apply to a committed write or an open watch.
    }
  }

  #fires(fault: Fault, rule: Rule): boolean {
    const fires = fault.fires(rule);
    if (fires) noteFault(this.#context, fault.id);
    return fires;
  }

  async #pause(fault: Fault, resumed: Promise<unknown>): Promise<void> {
    const { record, signal } = this.#context;
    // If the deadline passes meanwhile, the fault is the cause.
    record.isFailureInjected = true;
    await resumed;
    if (signal.aborted) throw timeout('the request was cancelled while a fault held it');
    // A write that one test left waiting must not land in the next test's state.
    if (this.#faults.wasAborted(fault.id)) {
      throw serviceUnavailable('the server was reset or stopped while a fault held the request');
    }
    record.isFailureInjected = false;
  }

  #isCommittedWrite({ status }: ApiResponse): boolean {
    const { verb, group } = this.#subject;
    const isWrite = WRITE_VERBS.some((each) => each === verb) && !REVIEW_GROUPS.includes(group);
    return isWrite && status < 300 && !this.#context.request.query.has('dryRun');
  }

  /** Only a caller without a socket sees the Status. */
  #resetConnection(): never {
    this.#context.request.resetConnection?.();
    const message = 'a fault reset the connection';
    this.#fail(new ApiError({ code: 503, reason: CONNECTION_RESET, message }));
  }

  #fail(error: ApiError): never {
    this.#context.record.isFailureInjected = true;
    throw error;
  }
}
