/** Shows one client's requests to the hub, and does what the hub decides. */
import { KeelsonError } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import { isStoreError, storeError, type StoreError } from '../../errors';
import { openLocalWatch } from '../../feed';
import type { KeyRange, Revision, WatchBatch, WatchOptions } from '../../kv';
import type { ServedStore, Tap, TapClient, TappedWatch, UserStore, WatchSource } from '../../wire';
import type { Verdict } from '../messages';
import type { SeenFailure } from '../sighting';
import type { HubLine } from './hub-line';
import { describeRead, SEEN_CALLS, type Described } from './seen-calls';
import { SeenWatch } from './seen-watch';

/** What all taps of a member share. */
export interface TappedMember {
  readonly line: HubLine;
  readonly store: Pick<ServedStore, 'currentRevision' | keyof WatchSource>;
  readonly clock: Clock;
}

type Method = (...args: unknown[]) => Promise<unknown>;

/** The calls that are not seen, but must not overtake a client's earlier requests. */
const KEPT_IN_ORDER: readonly (string | symbol)[] = [
  'compact',
  'currentRevision',
  'leaseTimeToLive',
  'leaseList',
];

/** The tap of one client. */
export class MemberTap implements Tap {
  readonly #member: TappedMember;
  readonly #client: TapClient;
  readonly #name: string;

  /** `name` counts unless a user has logged in. */
  constructor(member: TappedMember, client: TapClient, name: string) {
    this.#member = member;
    this.#client = client;
    this.#name = name;
  }

  around<Store extends object>(store: Store): Store {
    const { line } = this.#member;
    const get = (_: Store, name: string | symbol): unknown => {
      const found: unknown = Reflect.get(store, name);
      if (name === 'atLeader') return this.around(found as object);
      if (typeof found !== 'function') return found;
      const method = found.bind(store) as Method;
      if (name === 'watch') return this.#pulledWatch.bind(this, store as UserStore);
      if (KEPT_IN_ORDER.includes(name)) {
        return (...args: unknown[]) =>
          line.ask({ kind: 'pass', id: line.nextId() }).then(() => method(...args));
      }
      if (!Object.hasOwn(SEEN_CALLS, name)) return method;
      const describe = Reflect.get(SEEN_CALLS, name) as (...args: unknown[]) => Described<unknown>;
      return (...args: unknown[]) => this.#run(describe(...args), () => method(...args));
    };
    return new Proxy(store, { get });
  }

  read<Result extends object>(
    operation: Parameters<Tap['read']>[0],
    read: () => Promise<Result>,
  ): Promise<Result> {
    return this.#run<Result>(describeRead(operation), read);
  }

  watch(
    range: KeyRange,
    startRevision: Revision,
    disconnect: (error: StoreError) => void,
  ): TappedWatch {
    const { line, store } = this.#member;
    const id = line.nextId();
    const catchUp = (): Promise<void> => this.#catchUp();
    const admission = this.#announce(id, { call: { kind: 'watch', range, startRevision } }).then(
      (verdict) => (verdict.catchesUp === true ? catchUp() : undefined),
    );
    return new SeenWatch({ line, id, store, startRevision, admission, catchUp, disconnect });
  }

  /** The watch of a lock or an election that this member serves for its client. */
  async *#pulledWatch(
    user: UserStore,
    range: KeyRange,
    options: WatchOptions,
  ): AsyncIterable<WatchBatch> {
    const { store } = this.#member;
    let end: ((error: StoreError) => void) | undefined;
    const watch = this.watch(range, options.startRevision ?? (0 as Revision), (it) => end?.(it));
    const source: WatchSource = {
      localRevision: () => store.localRevision(),
      openWatch: (wanted, start, sink, filter) => {
        end = (error) => sink.end(error);
        return watch.openWatch(wanted, start, sink, filter);
      },
    };
    const host = { source, currentRevision: () => store.currentRevision() };
    try {
      await watch.admitted;
      yield* user.watch(range, options, { watch: () => openLocalWatch(host, range, options) });
    } finally {
      watch.close();
    }
  }

  async #run<Result>(described: Described<Result>, run: () => Promise<Result>): Promise<Result> {
    const { line, clock } = this.#member;
    const id = line.nextId();
    const deadlineMs = clock.monotonicMs() + (described.attempt?.timeoutMs ?? Infinity);
    const { failure, dropper } = await this.#announce(id, described);
    if (failure !== undefined) throw injected(failure);
    let result: Result;
    try {
      const isAbandoned = this.#client.isGone() || clock.monotonicMs() > deadlineMs;
      if (dropper !== undefined && isAbandoned) {
        throw injected({ code: 'STORE_TIMEOUT', faultId: dropper });
      }
      result = await run();
    } catch (error) {
      await line.ask({ kind: 'served', id, failure: seenFailure(error) });
      throw error;
    }
    const last = await line.ask({ kind: 'served', id, result: described.seen(result) });
    if (last.failure !== undefined) throw injected(last.failure);
    return result;
  }

  #announce(id: number, { call, attempt }: Omit<Described<never>, 'seen'>): Promise<Verdict> {
    const { line, store } = this.#member;
    const { writeId: write, isRepeat } = attempt ?? {};
    const writeId = write && `${write.sessionId}/${write.token}/${write.sequence}`;
    const client = this.#client.user() ?? this.#name;
    const revision = store.localRevision();
    return line.ask({ kind: 'request', id, client, call, revision, writeId, isRepeat });
  }

  /** A member without a leader goes on with what it has, as it would without a fault. */
  async #catchUp(): Promise<void> {
    await this.#member.store.currentRevision().catch((error: unknown) => {
      if (!isStoreError(error)) throw error;
    });
  }
}

/** The native client passes an error with `fault` on, and does not hide it by a repetition. */
function injected({ code, faultId }: NonNullable<Verdict['failure']>): StoreError {
  const message = `Store request failed: injected by keelson fault ${faultId}`;
  return storeError(code, message, { details: { fault: faultId } });
}

function seenFailure(error: unknown): SeenFailure {
  if (!(error instanceof KeelsonError)) return { code: 'FAILED', outcome: 'none' };
  return { code: String(error.code), outcome: error.outcome === 'unknown' ? 'unknown' : 'none' };
}
