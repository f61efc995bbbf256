/** Production checks the core's invariants once for each Ready; tests do so after every call. */
import { RawNode } from '../core';

/** Every other method is taken to change the state, so that a new one cannot be forgotten. */
const UNCHECKED = ['constructor', 'check', 'verify', 'ready', 'status', 'termAt', 'lease'];

let isInstalled = false;

/** From now on, each core of this process fails in the call that breaks an invariant. */
export function checkEveryStep(): void {
  if (isInstalled) return;
  isInstalled = true;
  for (const name of Object.getOwnPropertyNames(RawNode.prototype)) {
    const method: unknown = Object.getOwnPropertyDescriptor(RawNode.prototype, name)?.value;
    if (typeof method !== 'function' || UNCHECKED.includes(name)) continue;
    Object.defineProperty(RawNode.prototype, name, {
      value(this: RawNode, ...parameters: unknown[]): unknown {
        const result: unknown = method.apply(this, parameters);
        this.check();
        return result;
      },
    });
  }
}
