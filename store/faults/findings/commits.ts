/** Joins each change with the write that made it, whichever of the two is seen first. */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { equalBytes } from '../../../base/encoding/bytes';
import type { WatchEvent } from '../../kv';
import { isUnknown, type Change, type Commit, type SeenRequest } from './detector';
import type { SeenResponse } from './detector';
import { contains, toSpan } from './keys';
import { hasChanged, type Step } from '../steps';

const WAITING = { maxSize: 16 * 2 ** 20 } as const;
/** The writes that each change is compared with. */
const UNDECIDED = { ...WAITING, max: 500 } as const;

/** A write without a result: it is in flight, or its outcome was never seen. */
interface Undecided {
  readonly request: SeenRequest;
  response?: SeenResponse;
  /** The first change that only this write can have made. */
  revision?: number;
}

/** A change that no client has made, such as a lease's expiry, gives no commit. */
export class Commits {
  readonly #onCommit: (commit: Commit) => void;
  readonly #changes = new LRUCache<number, Change>(WAITING);
  readonly #responses = new LRUCache<number, SeenResponse>(WAITING);
  readonly #undecided = new LRUCache<number, Undecided>(UNDECIDED);

  constructor(onCommit: (commit: Commit) => void) {
    this.#onCommit = onCommit;
  }

  onRequest(request: SeenRequest): void {
    if (!request.steps.some(({ operation }) => operation.kind === 'put')) return;
    this.#undecided.set(request.id, { request }, { size: sizeOf(request) });
  }

  onResponse(response: SeenResponse): void {
    const { request, result, steps } = response;
    const undecided = this.#undecided.peek(request.id);
    if (undecided !== undefined && result === undefined && isUnknown(response)) {
      undecided.response = response;
      this.#decide(undecided);
      return;
    }
    this.#undecided.delete(request.id);
    if (result?.kind !== 'keys' || !steps.some(hasChanged)) return;
    const { revision } = result.result;
    const change = this.#changes.peek(revision);
    if (change !== undefined) this.#commit(change, response);
    else if (!this.#responses.has(revision)) {
      this.#responses.set(revision, response, { size: sizeOf(request) });
    }
  }

  onChange(change: Change): void {
    const { revision, events } = change;
    const response = this.#responses.peek(revision);
    if (response !== undefined) {
      this.#commit(change, response);
      return;
    }
    this.#changes.set(revision, change, { size: events.reduce((n, it) => n + eventSize(it), 1) });
    const put = events.find(({ kind }) => kind === 'put');
    if (put === undefined) return;
    // With two candidates, such as a write in doubt and its repetition, only a result can tell.
    const [first, ...others] = [...this.#undecided.values()].filter(
      (it) => it.revision === undefined && it.request.steps.some((s) => makes(s, put)),
    );
    if (first === undefined || others.length > 0) return;
    first.revision = revision;
    this.#decide(first);
  }

  #decide({ request, response, revision }: Undecided): void {
    if (response === undefined || revision === undefined) return;
    this.#undecided.delete(request.id);
    const change = this.#changes.peek(revision);
    if (change !== undefined) this.#commit(change, response);
  }

  #commit(change: Change, response: SeenResponse): void {
    this.#changes.delete(change.revision);
    this.#responses.delete(change.revision);
    const guarded = response.steps.flatMap(({ operation, conditions }) => {
      if (operation.kind === 'range' || conditions.length === 0) return [];
      return toSpan(operation.kind === 'put' ? operation : operation.range);
    });
    const isConditional = (key: string): boolean => guarded.some((span) => contains(span, key));
    this.#onCommit({ ...change, response, isConditional });
  }
}

/** About the bytes that a request keeps in memory. */
export function sizeOf({ steps }: SeenRequest): number {
  return steps.reduce((sum, { operation }) => {
    return (
      sum + 200 + (operation.kind === 'put' ? operation.key.length + operation.value.length : 0)
    );
  }, 200);
}

function eventSize({ keyValue, previous }: WatchEvent): number {
  return 200 + keyValue.key.length + keyValue.value.length + (previous?.value.length ?? 0);
}

function makes({ operation }: Step, { keyValue }: WatchEvent): boolean {
  if (operation.kind !== 'put' || !equalBytes(operation.key, keyValue.key)) return false;
  return equalBytes(operation.value, keyValue.value);
}
