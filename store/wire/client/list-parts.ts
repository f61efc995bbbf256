/**
 * Joins the parts of lists and other large results on one connection. Parts are provisional until
 * the response: the replica may still fail the request, or restart a list from offset 0.
 */
import type { KeyValue } from '../../kv';
import type { ServerMessage } from '../messages';
import { joinResult, type ResultPart } from '../result-parts';

/** The pairs received so far, by request id. */
export class ListParts {
  readonly #pairs = new Map<number, KeyValue[]>();
  readonly #results = new Map<number, ResultPart[]>();

  /** The request whose result has begun to arrive in parts. A replica sends one at a time. */
  get arrivingId(): number | undefined {
    return this.#results.keys().next().value;
  }

  /** How many pairs of a list have arrived in parts. */
  pairsOf(id: number): number {
    return this.#pairs.get(id)?.length ?? 0;
  }

  /** Returns the message to deliver, if any. Throws a `RangeError` if a part is missing. */
  join(message: ServerMessage): ServerMessage | undefined {
    const { id, body } = message;
    if (body.kind === 'resultPart' || this.#results.has(id)) return this.#joinResult(message);
    if (body.kind === 'failure') this.#pairs.delete(id);
    if (body.kind !== 'list' && body.kind !== 'listPart') return message;
    const { offset = 0 } = body;
    const keyValues = offset === 0 ? [] : (this.#pairs.get(id) ?? []);
    if (keyValues.length !== offset) {
      throw new RangeError(`a list continues at pair ${offset} instead of ${keyValues.length}`);
    }
    for (const pair of body.keyValues) keyValues.push(pair);
    if (body.kind === 'listPart') {
      this.#pairs.set(id, keyValues);
      return undefined;
    }
    this.#pairs.delete(id);
    return { id, body: { ...body, offset: 0, keyValues } };
  }

  #joinResult({ id, body }: ServerMessage): ServerMessage | undefined {
    const parts = this.#results.get(id) ?? [];
    if (body.kind === 'resultPart') {
      parts.push(body);
      this.#results.set(id, parts);
      return undefined;
    }
    this.#results.delete(id);
    return { id, body: body.kind === 'failure' ? body : joinResult(parts, body) };
  }
}
