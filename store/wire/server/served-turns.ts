/**
 * The turns that one connection has or waits for, and their claims. Only a user who may write a key
 * may delay its other writers.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel } from '../../../base/ports/clock';
import type { Txn, TxnResult } from '../../kv';
import type { WriteAttempt } from '../../write-id';
import { modesOf } from '../claims';
import { WIRE_LIMITS } from '../flow-control';
import type { ClaimRequest, ClientBody, TurnGrant, TurnKeys } from '../messages';
import { BYTES_PER_KEY, KeyBudget, weightOf } from './key-budget';
import { ServedClaim } from './served-claim';
import type { ServerContext } from './server-context';

/** The keys of all the turns of one connection. */
const QUEUED_KEYS_MAX = 65_536;

interface ServedTurn {
  readonly end: Cancel;
  readonly weight: number;
  hasStarted: boolean;
  claim?: ServedClaim;
}

/** Each turn has the id of the message that asked for it. */
export class ServedTurns {
  readonly #context: ServerContext;
  readonly #respond: (id: number, grant: TurnGrant) => void;
  readonly #turns = new Map<number, ServedTurn>();
  readonly #queued = new KeyBudget(QUEUED_KEYS_MAX);
  #claimed: KeyBudget | undefined;

  constructor(context: ServerContext, respond: (id: number, grant: TurnGrant) => void) {
    this.#context = context;
    this.#respond = respond;
  }

  take(id: number, { key, otherKeys }: TurnKeys): void {
    const hasRoom = this.#turns.size < WIRE_LIMITS.requestsPerConnectionMax && !this.#turns.has(id);
    const all = [key, ...otherKeys];
    const isValid = this.#fits(otherKeys, key.length) && all.every((each) => this.#mayWrite(each));
    const keys = hasRoom && isValid ? modesOf({ keys: all }) : undefined;
    if (keys === undefined || !this.#queued.take(weightOf(keys))) {
      this.#respond(id, { isGranted: false });
      return;
    }
    const end = this.#context.store.turns.take({ id: bytesId(key), keys }, () => {
      turn.hasStarted = true;
      this.#respond(id, { isGranted: true });
    });
    const turn: ServedTurn = { end, weight: weightOf(keys), hasStarted: false };
    this.#turns.set(id, turn);
  }

  /** Leaves out the keys that the user may only read. */
  claim(id: number, { keys, readKeys = [], holdMs }: ClaimRequest): void {
    const turn = this.#turns.get(id);
    if (turn?.hasStarted !== true || !this.#fits([...keys, ...readKeys], 0)) {
      this.#respond(id, { isGranted: false });
      return;
    }
    const member = this.#context.store.turns;
    this.#claimed ??= member.newClaimBudget();
    turn.claim ??= new ServedClaim(member, this.#claimed, (txn) => this.#propose(txn));
    const writable = modesOf({
      keys: keys.filter((key) => this.#mayWrite(key)),
      readKeys: readKeys.filter((key) => this.#mayWrite(key)),
    });
    void turn.claim.change(writable, holdMs).then((grant) => this.#respond(id, grant));
  }

  /** Whether a write has offered to give way, and would update a key of an older claim. */
  mustGiveWay(body: ClientBody, { isRepeat }: WriteAttempt): boolean {
    const { claims } = this.#context.store.turns;
    if (body.kind !== 'txn' || body.turnId === undefined || claims.isEmpty) return false;
    // An earlier attempt may have been applied, and the client would run its function again.
    if (isRepeat === true) return false;
    const keys = updatedKeys(body.txn).filter((key) => this.#mayWrite(key));
    return claims.hasOlder(keys, this.#turns.get(body.turnId)?.claim?.rank);
  }

  end(id: number): void {
    const turn = this.#turns.get(id);
    if (turn === undefined) return;
    this.#turns.delete(id);
    this.#queued.giveBack(turn.weight);
    turn.claim?.end();
    turn.end();
  }

  close(): void {
    for (const id of this.#turns.keys()) this.end(id);
  }

  #fits(keys: readonly Uint8Array[], otherBytes: number): boolean {
    const { keysMax } = this.#context.store.turns;
    const bytes = keys.reduce((sum, each) => sum + each.length, otherBytes);
    return keys.length <= keysMax && bytes <= keysMax * BYTES_PER_KEY;
  }

  #mayWrite(key: Uint8Array): boolean {
    return this.#context.access.user?.mayWrite(key) !== false;
  }

  async #propose(txn: Txn): Promise<TxnResult> {
    const { access } = this.#context;
    const body = { kind: 'txn', txn } as const;
    const refusal = access.postponement(body);
    if (refusal !== undefined) throw refusal;
    return access.storeFor(body).txn(txn);
  }
}

/** The single keys that a transaction both compares and writes, as an attempt's commit does. */
function updatedKeys({ compare, success }: Txn): Uint8Array[] {
  const read = new Set(compare.flatMap(({ range }) => ('key' in range ? bytesId(range.key) : [])));
  return success.flatMap((operation) => {
    if (operation.kind === 'txn') return updatedKeys(operation.txn);
    if (operation.kind === 'range') return [];
    const target = operation.kind === 'put' ? operation : operation.range;
    return 'key' in target && read.has(bytesId(target.key)) ? [target.key] : [];
  });
}
