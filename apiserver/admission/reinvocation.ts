/**
 * If a webhook or policy changes an object, the mutating phase runs a second time, so that built-in
 * plugins see an injected container too. Webhooks and policies take part in that round only with
 * `reinvocationPolicy: IfNeeded`, and only if the object changed after their first call.
 */
import { sameJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';

/** The state of one write's mutating phase. */
export class Reinvocation {
  round: 0 | 1 = 0;
  isRequested = false;
  readonly #logs: Record<string, InvocationLog> = {};

  /** Returns a plugin's log at the start of its turn, in which it receives `object`. */
  begin(plugin: string, object: KubernetesObject | undefined): InvocationLog {
    const log = (this.#logs[plugin] ??= new InvocationLog(this));
    if (this.round === 1 && !sameJson(log.output, object)) log.objectChanged();
    return log;
  }

  /** Ends a round. Returns whether another one follows. */
  nextRound(): boolean {
    if (this.round === 1 || !this.isRequested) return false;
    this.round = 1;
    return true;
  }
}

/** Which of one plugin's webhooks or policies need another call. */
export class InvocationLog {
  /** The object that the plugin returned last. */
  output: KubernetesObject | undefined;
  readonly #phase: Reinvocation;
  readonly #reinvocable = new Set<string>();
  #outdated: ReadonlySet<string> = new Set();

  constructor(phase: Reinvocation) {
    this.#phase = phase;
  }

  shouldInvoke(key: string): boolean {
    return this.#phase.round === 0 || this.#outdated.has(key);
  }

  /** Records a call. Must follow `objectChanged`, or a webhook's own change would reinvoke it. */
  invoked(key: string, reinvocationPolicy: string): void {
    if (reinvocationPolicy === 'IfNeeded') this.#reinvocable.add(key);
  }

  objectChanged(): void {
    this.#outdated = new Set(this.#reinvocable);
    this.#phase.isRequested = true;
  }
}
