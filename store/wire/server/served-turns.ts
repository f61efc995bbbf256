/**
 * The turns that one connection has or waits for, and their claims. Only a user who may write a key
 * may delay its other writers.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel } from '../../../base/ports/clock';
import type { Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import type { WriteAttempt } from '../../write-id';
import { WIRE_LIMITS } from '../flow-control';
import type { ClaimRequest, ClientBody, TurnGrant } from '../messages';
import { ServedClaim } from './served-claim';
import type { ServerContext } from './server-context';

/** For all the keys of a turn or a claim. An update names its key twice. */
const TURN_BYTES_MAX = 2 * STORE_LIMITS.keyBytesMax;

/** Each turn has the id of the message that asked for it. */
export class ServedTurns {
  readonly #context: ServerContext;
  readonly #respond: (id: number, grant: TurnGrant) => void;
  readonly #turns = new Map<number, { readonly end: Cancel; claim?: ServedClaim }>();

  constructor(context: ServerContext, respond: (id: number, grant: TurnGrant) => void) {
    this.#context = context;
    this.#respond = respond;
  }

  take(id: number, request: Extract<ClientBody, { readonly kind: 'takeTurn' }>): void {
    const { key, otherKeys } = request;
    const hasRoom = this.#turns.size < WIRE_LIMITS.requestsPerConnectionMax && !this.#turns.has(id);
    const mayWriteAll = [key, ...otherKeys].every((each) => this.#mayWrite(each));
    if (hasRoom && fits(otherKeys, key.length) && mayWriteAll) {
      const onStart = (): void => this.#respond(id, { isGranted: true });
      this.#turns.set(id, { end: this.#context.store.turns.take(request, onStart) });
    } else this.#respond(id, { isGranted: false });
  }

  /** Leaves out the keys that the user may only read. */
  claim(id: number, { keys, holdMs }: ClaimRequest): void {
    const turn = this.#turns.get(id);
    if (turn === undefined || !fits(keys, 0)) {
      this.#respond(id, { isGranted: false });
      return;
    }
    turn.claim ??= new ServedClaim(this.#context.store.turns, (txn) => this.#propose(txn));
    const distinct = new Map(keys.map((key) => [bytesId(key), key]));
    const writable = [...distinct.values()].filter((key) => this.#mayWrite(key));
    void turn.claim.change({ keys: writable, holdMs }).then((grant) => this.#respond(id, grant));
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
    this.#turns.delete(id);
    turn?.claim?.end();
    turn?.end();
  }

  close(): void {
    for (const id of this.#turns.keys()) this.end(id);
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

function fits(keys: readonly Uint8Array[], otherBytes: number): boolean {
  const bytes = keys.reduce((sum, each) => sum + each.length, otherBytes);
  return keys.length <= STORE_LIMITS.operationsInAllMax && bytes <= TURN_BYTES_MAX;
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
