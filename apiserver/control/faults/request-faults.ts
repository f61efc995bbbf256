/**
 * Applies faults to a request, after authentication and before flow control, so that a held
 * request occupies no seat. Those that depend on what a write changes apply later, from storage.
 * Faults apply in order, until one of them fails the request.
 */
import { isProbe, type Handler, type OpenContext } from '../../http';
import type { ApiResponse } from '../../machinery/api-handler';
import { ApiError, serviceUnavailable, timeout } from '../../machinery/status';
import type { ObservedWrite } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import { WRITE_VERBS } from '../match';
import { CONNECTION_RESET } from '../observation/failure';
import type { RequestSubject } from '../inspection/contract';
import { noteFault, subjectOf } from '../subject';
import { peekCreatedName } from './created-name';
import type { Fault, Rule } from './fault';
import type { FaultSet } from './fault-set';
import { injectedError } from './injected-error';
import { compactNow, staleFreshness } from './store-faults';
import { isNameTaken, isSelected, rewriteObject } from './write-faults';

/** Creating a review stores nothing. */
const REVIEW_GROUPS = ['authentication.k8s.io', 'authorization.k8s.io'];

/** When a rule applies: as the request arrives, just before it stores a change, or after that. */
type Stage = 'arrival' | 'store' | 'commit';

interface FaultRule {
  readonly fault: Fault;
  readonly rule: Rule;
}

function stageOf({ spec }: Rule): Stage {
  if (spec.action.startsWith('commit-then-')) return 'commit';
  return spec.action === 'conflict' || 'changes' in spec ? 'store' : 'arrival';
}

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
    const at = (stage: Stage): readonly FaultRule[] =>
      rules.filter(({ rule }) => stageOf(rule) === stage);
    for (const { fault, rule } of at('arrival')) await this.#applyBefore(fault, rule);
    this.#gateWrites(at('store'));
    const writes = this.#collectWrites();
    const response = await next(this.#context);
    if (!this.#isCommittedWrite(response)) return response;
    for (const { fault, rule } of at('commit')) {
      const { spec } = rule;
      if ('changes' in spec && !writes.some((write) => isSelected(spec, write))) continue;
      if (this.#fires(fault, rule)) await this.#applyAfter(fault, rule, response);
    }
    return response;
  }

  /** Each rule counts a request once, even if it writes several objects or retries. */
  #gateWrites(rules: readonly FaultRule[]): void {
    if (rules.length === 0) return;
    const { kv } = this.#dependencies;
    const remaining = new Set(rules);
    this.#context.gateWrite = async (write) => {
      if (await isNameTaken(kv, write)) return;
      for (const each of remaining) {
        const { fault, rule } = each;
        const isConflict = rule.spec.action === 'conflict';
        if (isConflict && write.previous === undefined) continue;
        if ('changes' in rule.spec && !isSelected(rule.spec, write)) continue;
        remaining.delete(each);
        if (!isConflict) await this.#applyBefore(fault, rule);
        else if (this.#fires(fault, rule)) await rewriteObject(kv, write);
      }
    };
  }

  /** Returns a list to which each change that the request stores will be added. */
  #collectWrites(): readonly ObservedWrite[] {
    const writes: ObservedWrite[] = [];
    const { observeWrite } = this.#context;
    this.#context.observeWrite = (write) => {
      if (write.current !== write.previous) writes.push(write);
      observeWrite?.(write);
    };
    return writes;
  }

  async #applyAfter(fault: Fault, rule: Rule, { body }: ApiResponse): Promise<void> {
    if (rule.spec.action === 'commit-then-hold') {
      return fault.hold(this.#subject, this.#context.signal);
    }
    if (!(body instanceof Uint8Array)) await body[Symbol.asyncIterator]().return?.();
    this.#fail(timeout());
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
      // The other actions apply to a stored write or an open watch.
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

  /** Resets the connection and throws a 503, which only a caller without a socket sees. */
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
