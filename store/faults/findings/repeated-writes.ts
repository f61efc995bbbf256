/**
 * Finds a write that took effect twice, because its client made it again after an unknown outcome.
 * Equal writes may also be meant. So a repetition counts only where no other write has repeated an
 * earlier one, and only if its content is unlikely to recur by chance.
 */
import { RecentTable } from '../../../base/findings/recent-table';
import type { RangeOrKey } from '../../key-range';
import type { WatchEvent } from '../../kv';
import type { StoreFinding } from '../contract';
import { isUnknown, type Commit, type Detector, type SeenResponse } from './detector';
import { effectsOf, type Effect } from './effects';
import { familyOf, keyId, showKey } from './keys';
import { inOrder, merged, type Fact, type Moment } from './report';

const TABLE_MAX = 20_000;
const SUSPECTS_MAX = 1000;
/** A later write is no retry. */
const RETRY_MS = 60_000;
/** Content is distinctive if it is this long, or if this many others have all differed. */
const DISTINCTIVE = { bytes: 8, others: 10 } as const;

const WORDING = {
  creation: [
    'stored the same value under a second key',
    'Choose the key before the first attempt, and create it only if it is absent.',
  ],
  insertion: [
    'inserted the same content a second time',
    'After an unknown outcome, read the key, and check whether your change is already in it.',
  ],
  assignment: [
    "put its old value back over another client's write",
    'Write with a comparison of the revision that you have read, also in a retry.',
  ],
} as const;

/** The writes with one kind of effect in one scope. */
interface Scope {
  distinct: number;
  /** A write has repeated another, and was no retry. */
  isRepetitive: boolean;
}

interface Write extends Moment {
  readonly client: string;
  readonly key: string;
  readonly writeId: string | undefined;
  /** What its client was told, if that left the outcome unknown. */
  readonly doubt: string | undefined;
  readonly toldMs: number;
  readonly wasHeld: boolean;
}

interface Suspect {
  readonly effect: Effect;
  readonly scope: Scope;
  readonly first: Write;
  readonly second: Write;
  readonly overwritten: Write | undefined;
}

/** The `repeated-write` detector. */
export class RepeatedWrites implements Detector {
  readonly #scopes = new RecentTable<string, Scope>(TABLE_MAX);
  /** The last write with each effect. */
  readonly #writes = new RecentTable<string, Write>(TABLE_MAX);
  /** The last conditional write of each key. */
  readonly #conditional = new RecentTable<string, Write>(TABLE_MAX);
  /** The write ids whose outcome the native client has learnt. */
  readonly #told = new RecentTable<string, true>(TABLE_MAX);
  /** When a client has last read or deleted a key by its name. */
  readonly #known = new RecentTable<string, number>(TABLE_MAX);
  /** When a client has last put or compared a key, and learnt the outcome. */
  readonly #settled = new RecentTable<string, number>(TABLE_MAX);
  readonly #suspects: Suspect[] = [];

  onResponse(response: SeenResponse): void {
    const { request, result, steps } = response;
    if (result?.kind !== 'keys' || isUnknown(response)) return;
    if (request.writeId !== undefined) this.#told.set(request.writeId, true);
    const note = (table: RecentTable<string, number>, range: RangeOrKey): void => {
      if ('key' in range) table.set(`${request.client}\0${keyId(range.key)}`, request.timeMs);
    };
    for (const { operation } of steps) {
      if (operation.kind === 'put') note(this.#settled, operation);
      else note(this.#known, operation.range);
    }
    const compares = request.call.kind === 'keys' ? request.call.txn.compare : [];
    for (const { range } of compares) note(this.#settled, range);
  }

  onCommit(commit: Commit): void {
    const { revision, timeMs, response } = commit;
    const { client, writeId } = response.request;
    const doubt = isUnknown(response) ? (response.failure?.code ?? 'no response') : undefined;
    const { timeMs: toldMs, wasHeld } = response;
    for (const event of commit.events) {
      const key = keyId(event.keyValue.key);
      const write = { revision, timeMs, client, key, writeId, doubt, toldMs, wasHeld };
      for (const effect of effectsOf(event)) this.#note(effect, write, event, commit);
      if (commit.isConditional(key)) this.#conditional.set(key, write);
    }
  }

  findings(): StoreFinding[] {
    const proven = this.#suspects.filter(({ effect, scope }) => {
      const isDistinctive =
        effect.bytes >= DISTINCTIVE.bytes || scope.distinct > DISTINCTIVE.others;
      return !scope.isRepetitive && (isDistinctive || effect.kind === 'assignment');
    });
    return merged(
      proven.map((it) => [
        [it.second.client, it.effect.kind, familyOf(it.second.key)].join('\0'),
        describe(it),
      ]),
    );
  }

  #note(effect: Effect, second: Write, event: WatchEvent, commit: Commit): void {
    const { kind, content } = effect;
    // Each client may have its own value for a shared key.
    const scopeId = [kind, kind === 'assignment' ? second.client : '', effect.scope].join('\0');
    const scope = this.#scopes.get(scopeId) ?? { distinct: 0, isRepetitive: false };
    this.#scopes.set(scopeId, scope);
    const first = this.#writes.get(content + scopeId);
    this.#writes.set(content + scopeId, second);
    if (first === undefined) scope.distinct += 1;
    if (first === undefined || !effect.mayDouble) return;
    if (kind === 'creation' && first.key === second.key) return;
    if (!this.#isRetry(kind, first, commit)) {
      // The client may or may not have got a held response, which can also follow the retry's.
      const mayBeRetry = first.client === second.client && (first.wasHeld || second.wasHeld);
      scope.isRepetitive ||= !mayBeRetry;
      return;
    }
    const last = this.#conditional.get(second.key);
    const isOthers =
      last?.revision === event.previous?.modRevision && last?.client !== first.client;
    const overwritten = kind === 'assignment' && isOthers ? last : undefined;
    if (kind === 'assignment' && (!overwritten || commit.isConditional(second.key))) return;
    if (this.#suspects.push({ effect, scope, first, second, overwritten }) > SUSPECTS_MAX) {
      this.#suspects.splice(
        this.#suspects.findIndex((it) => it.scope.isRepetitive),
        1,
      );
    }
  }

  /** Whether a commit may be the retry of `first`, by a client that still doubts its outcome. */
  #isRetry(kind: Effect['kind'], first: Write, { response: { request } }: Commit): boolean {
    const { client, key, writeId, doubt, toldMs } = first;
    if (doubt === undefined || request.client !== client) return false;
    if (writeId !== undefined && this.#told.has(writeId)) return false;
    if (request.timeMs < toldMs || request.timeMs - toldMs > RETRY_MS) return false;
    const isSince = (table: RecentTable<string, number>): boolean =>
      (table.get(`${client}\0${key}`) ?? -Infinity) >= toldMs;
    // The retry of any other kind is itself a put of the first key.
    if (kind === 'creation' && isSince(this.#settled)) return false;
    // An insertion needs a read in any case.
    return kind === 'insertion' || !isSince(this.#known);
  }
}

function describe({ effect, first, second, overwritten }: Suspect): StoreFinding {
  const [what, remedy] = WORDING[effect.kind];
  const { client, timeMs } = second;
  const key = showKey(second.key);
  const told = `but its outcome was unknown to the client (${String(first.doubt)})`;
  const facts: (Fact | undefined)[] = [
    { ...first, text: `${client} wrote "${showKey(first.key)}", ${told}` },
    overwritten && { ...overwritten, text: `${overwritten.client} changed it with a condition` },
    { ...second, text: `${client} ${what}: "${key}"` },
  ];
  return {
    kind: 'repeated-write',
    client,
    key,
    message: `${client} repeated a write that had taken effect, and ${what}: "${key}".`,
    remedy,
    count: 1,
    timeMs,
    evidence: inOrder(facts),
  };
}
