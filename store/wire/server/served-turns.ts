/** The turns that one connection has or waits for. */
import type { Cancel } from '../../../base/ports/clock';
import { STORE_LIMITS } from '../../limits';
import type { UserStore } from '../access/user-store';
import { WIRE_LIMITS } from '../flow-control';
import type { TurnKeys } from '../messages';
import type { MemberTurns } from './member-turns';

/** For all the keys of a turn. An update names its key twice. */
const TURN_BYTES_MAX = 2 * STORE_LIMITS.keyBytesMax;

/** Each turn has the id of the message that asked for it. */
export class ServedTurns {
  readonly #member: MemberTurns;
  readonly #respond: (id: number, isGranted: boolean) => void;
  readonly #ends = new Map<number, Cancel>();

  constructor(member: MemberTurns, respond: (id: number, isGranted: boolean) => void) {
    this.#member = member;
    this.#respond = respond;
  }

  /** Only a user who may write a key may delay its other writers. */
  take(id: number, { key, otherKeys }: TurnKeys, user: UserStore | undefined): void {
    const hasRoom = this.#ends.size < WIRE_LIMITS.requestsPerConnectionMax && !this.#ends.has(id);
    const bytes = otherKeys.reduce((sum, each) => sum + each.length, key.length);
    const fits = otherKeys.length <= STORE_LIMITS.operationsInAllMax && bytes <= TURN_BYTES_MAX;
    if (hasRoom && fits && [key, ...otherKeys].every((each) => user?.mayWrite(each) !== false)) {
      const end = this.#member.take(key, otherKeys, () => this.#respond(id, true));
      this.#ends.set(id, end);
    } else this.#respond(id, false);
  }

  end(id: number): void {
    this.#ends.get(id)?.();
    this.#ends.delete(id);
  }

  close(): void {
    for (const id of this.#ends.keys()) this.end(id);
  }
}
