/** Keeps the account of one undelete: what became of each key, and which of them the user lacks. */
import { bytesId } from '../../../base/encoding/bytes';
import type { Result } from '../../../admin/undelete/apply';
import {
  crdWithoutObjects,
  isEvent,
  isReplaceable,
  type Scope,
} from '../../../admin/undelete/kubernetes';
import type { Verdict } from '../../../admin/undelete/plan';
import type { Survey } from '../../../admin/undelete/survey';
import type { Group, Groups } from './report';

/** A key's id has a character per byte. */
export class Outcome {
  readonly plan: Groups = {};
  readonly result: Groups = {};
  /** The selected keys that exist, or will once the plan is applied. */
  readonly back = new Set<string>();
  /** The selected keys that do not. */
  readonly absent = new Set<string>();
  /** The selected keys that the user does not get as they were. */
  readonly lost = new Set<string>();
  /** The written keys of which another client had just deleted a later value. */
  readonly overtaken: string[] = [];
  /** The keys that are lost only because another client has written them since the plan. */
  readonly changed: string[] = [];
  /** The selected CRDs whose objects are outside the scope. */
  readonly crds = new Set<string>();
  readonly #overwritten = new Set<string>();
  readonly #scope: Scope;
  readonly #keysMax: number;
  readonly #found: Survey;

  /** `found` is the running store as the command began. */
  constructor(scope: Scope, keysMax: number, found: Survey) {
    this.#found = found;
    this.#scope = scope;
    this.#keysMax = keysMax;
  }

  planned(verdict: Verdict, key: Uint8Array, isLoss = false): void {
    const id = this.#add(this.plan, verdict, key, isLoss);
    if (verdict === 'overwrite') this.#overwritten.add(id);
    if (verdict === 'versionGone' || verdict === 'addressTaken') this.#revoke(id);
    const crd = crdWithoutObjects(this.#scope, key);
    if (crd !== undefined && verdict !== 'updated') this.crds.add(crd);
    const isWanted = isLoss || verdict === 'leaseGone';
    if (['create', 'overwrite', 'same', 'exists', 'updated'].includes(verdict)) this.back.add(id);
    else if (isWanted && !this.back.has(id) && !this.#existed(id)) this.absent.add(id);
  }

  applied(result: Result, key: Uint8Array): void {
    const isReplaced = result === 'changed' && isReplaceable(this.#scope, key);
    if (result === 'changed' && !isReplaced && !this.lost.has(bytesId(key))) {
      this.changed.push(this.#idOf(key));
    }
    // An Event that has expired meanwhile would be gone without the accident too.
    const hasExpired = result === 'leaseGone' && isEvent(this.#scope, key);
    const isLoss = result !== 'restored' && !isReplaced && !hasExpired;
    const id = this.#add(this.result, result, key, isLoss);
    if (result === 'overtaken') this.overtaken.push(id);
    const isRefused = ['leaseGone', 'tooLarge', 'forbidden', 'addressTaken'].includes(result);
    if (isRefused && !this.#existed(id)) this.#markAbsent(id);
  }

  /** Notes that one of the {@link changed} keys may stay as it is. */
  accepted(id: string): void {
    this.lost.delete(id);
  }

  /** Notes that another client has deleted a key since the survey. */
  deleted(id: string, existsAgain: boolean): void {
    const key = Buffer.from(id, 'latin1');
    if (this.back.has(id) && !this.lost.has(id)) {
      this.#add(this.result, 'deletedAgain', key, !isReplaceable(this.#scope, key));
    }
    if (!existsAgain) this.#markAbsent(id);
  }

  #revoke(id: string): void {
    const name = this.#overwritten.has(id) ? 'overwrite' : 'create';
    const { count = 0, keys = [] } = this.plan[name] ?? {};
    this.plan[name] = { count: count - 1, keys: keys.filter((each) => each !== id) };
    if (count <= 1) Reflect.deleteProperty(this.plan, name);
    this.back.delete(id);
  }

  #existed(id: string): boolean {
    return this.#found.present.has(id);
  }

  /** The survey's own string where it has one, so that the sets hold no second copy of each key. */
  #idOf(key: Uint8Array): string {
    const id = bytesId(key);
    return this.#found.last.get(id)?.id ?? id;
  }

  #markAbsent(id: string): void {
    this.back.delete(id);
    this.absent.add(id);
  }

  #add(groups: Groups, name: Group, key: Uint8Array, isLoss: boolean): string {
    const id = this.#idOf(key);
    const group = (groups[name] ??= { count: 0, keys: [] });
    if (group.count++ < this.#keysMax) group.keys.push(id);
    if (isLoss) this.lost.add(id);
    return id;
  }
}
