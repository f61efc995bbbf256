/** Reads the past from the member whose history reaches furthest below the compact revision. */
import { keyAfter } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import type { Clock } from '../../base/ports/clock';
import { clientAddressOf, isStoreError, storeError } from '../../store';
import type { KeyRange, KvWatch, ListResult, Revision, WatchBatch } from '../../store';
import type { EventPosition, Reach } from '../../store/retained';
import { appliedBy } from '../../store/timeline';
import { Questions, type KvClient } from '../../store/wire';
import type { StoreAccess } from '../client/store-access';
import { UNDELETE_KEPT_MS } from '../replica/history';
import type { PastKv } from './history';

/** A cluster's past. The caller closes it. */
export interface Retained {
  readonly clusterId: string;
  /** A `STORE_COMPACTED` error names the oldest retained revision as `compactRevision`. */
  readonly kv: PastKv;
  /** The oldest revision whose events can be read; undefined if only older releases responded. */
  readonly oldestRevision: number | undefined;
  /** The time by which a revision was written. It can be late by a sixtieth of its age, or 10 s. */
  readonly timeOf: (revision: number) => number | undefined;
  /** The members that were not reached, or have no leader. */
  readonly absent: Absent;
  readonly close: () => void;
}

/** Members that could not be asked for their history. */
export interface Absent {
  /** Each with its address. */
  readonly names: readonly string[];
  /** The others have less than a member keeps by default. */
  readonly mayReachFurther: boolean;
}

type Access = Pick<StoreAccess, 'network' | 'endpoints'>;

const REACH_TIMEOUT_MS = 5_000;
const CLOCK_SKEW_MS = 60_000;
/** A page may wait for the sweep of a large delete. */
const PAGE_TIMEOUT_MS = 5 * 60_000;

/** Without a member that offers retained history, it reads through `client`. */
export async function openRetained(
  { network, endpoints }: Access,
  client: KvClient,
  clock: Clock,
): Promise<Retained> {
  const { clusterId } = await client.status();
  const answered = new Set<string>();
  const ask = async (address: string): Promise<Source[]> => {
    const member = new Member({ network, clock, address, expectedClusterId: clusterId });
    const reach = await member.reach();
    if (reach !== undefined || member.isOlderRelease) answered.add(member.memberId);
    return reach === undefined ? [] : [{ member, reach }];
  };
  const given = (await Promise.all(endpoints.map(ask))).flat();
  const { members: listed } = await client.memberList();
  const others = listed
    .filter(({ memberId }) => !given.some(({ member }) => member.memberId === memberId))
    .map(clientAddressOf)
    .filter((address) => address !== '' && !endpoints.includes(address));
  const sources = [...given, ...(await Promise.all(others.map(ask))).flat()];
  sources.sort((a, b) => a.reach.retainedRevision - b.reach.retainedRevision);
  const members = sources.map(({ member }) => member);
  const names = listed
    .filter((each) => !answered.has(each.memberId) && clientAddressOf(each) !== '')
    .map((each) => `${each.name} at ${clientAddressOf(each)}`);
  const best = sources[0]?.reach;
  const oldestMs = (best && appliedBy(best.periods, best.retainedRevision)) ?? Infinity;
  const isShort = clock.wallMs() - oldestMs < UNDELETE_KEPT_MS - CLOCK_SKEW_MS;
  return {
    clusterId,
    absent: { names, mayReachFurther: names.length > 0 && isShort },
    kv: members.length === 0 ? client : new RetainedKv(client, members),
    oldestRevision: sources[0]?.reach.eventsRevision,
    timeOf: (revision) => earliestTime(sources, revision),
    close: () => members.forEach((member) => member.close()),
  };
}

interface Source {
  readonly member: Member;
  readonly reach: Reach;
}

/** A member that was down has applied the revision later. The first period has no known start. */
function earliestTime(sources: readonly Source[], revision: number): number | undefined {
  const times = sources
    .filter(({ reach }) => revision > (reach.periods[0]?.revision ?? Infinity))
    .flatMap(({ reach }) => appliedBy(reach.periods, revision) ?? []);
  return times.length === 0 ? undefined : Math.min(...times);
}

type MemberOptions = Pick<
  ConstructorParameters<typeof Questions>[0],
  'network' | 'clock' | 'address' | 'expectedClusterId'
>;

/** One request at a time to one member, on a new connection after each failure. */
class Member {
  memberId = '';
  isOlderRelease = false;
  readonly #options: MemberOptions;
  #questions: Questions | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: MemberOptions) {
    this.#options = options;
  }

  /** Undefined if the member is unreachable, has no leader, or runs an older release. */
  reach(): Promise<Reach | undefined> {
    return this.ask((to) => to.ask({ kind: 'reach' }, 'reach')).catch((error: unknown) => {
      if (!isStoreError(error)) throw error;
      return undefined;
    });
  }

  ask<T>(ask: (questions: Questions) => Promise<T>): Promise<T> {
    const response = this.#last.then(() => ask((this.#questions ??= this.#connect())));
    this.#last = response.catch(() => this.close());
    return response;
  }

  close(): void {
    this.#questions?.close('done');
    this.#questions = undefined;
  }

  #connect(): Questions {
    return new Questions({
      ...this.#options,
      silenceMs: REACH_TIMEOUT_MS,
      subject: 'Reading the history',
      objection: ({ memberId, hasRetained }) => {
        this.memberId = memberId;
        this.isOlderRelease = !hasRetained;
        return hasRetained ? undefined : 'it runs keelson 0.7.0 or older';
      },
    });
  }
}

/** No request depends on an earlier one, so each can go to the next member if one fails. */
class RetainedKv implements PastKv {
  readonly currentRevision: PastKv['currentRevision'];
  readonly #members: readonly Member[];

  /** `members` begins with the one that reaches furthest. */
  constructor(client: KvClient, members: readonly Member[]) {
    this.#members = members;
    this.currentRevision = (...call) => client.currentRevision(...call);
  }

  async get(...[key, options]: Parameters<PastKv['get']>): ReturnType<PastKv['get']> {
    const { revision, keyValues } = await this.list({ start: key, end: keyAfter(key) }, options);
    return { revision, keyValue: keyValues[0] };
  }

  list(...[range, options]: Parameters<PastKv['list']>): Promise<ListResult> {
    const { revision = 0 as Revision, limit = 0 } = options ?? {};
    const request = { kind: 'retainedList', range, revision, limit } as const;
    return this.#ask((to) => to.ask(request, 'list', PAGE_TIMEOUT_MS));
  }

  watch(...[range, options]: Parameters<PastKv['watch']>): KvWatch {
    const { startRevision = 1 as Revision, noPuts = false } = options ?? {};
    const end = this.currentRevision();
    const batches = this.#batches({ range, noPuts }, startRevision, end);
    // The consumer gets a failure from the stream, even if it asks for no progress.
    end.catch(() => undefined);
    return {
      [Symbol.asyncIterator]: () => batches,
      requestProgress: () => end,
      close: () => void batches.return(),
    };
  }

  async *#batches(
    filter: { readonly range: KeyRange; readonly noPuts: boolean },
    from: Revision,
    end: Promise<Revision>,
  ): AsyncGenerator<WatchBatch, void> {
    const revision = await end;
    for (let at: EventPosition = { revision: from, sub: 0 }; at.revision <= revision;) {
      const request = { kind: 'retainedEvents', ...filter, ...at } as const;
      const page = await this.#ask((to) => to.ask(request, 'retainedEvents', PAGE_TIMEOUT_MS));
      const last = page.events.at(-1)?.keyValue.modRevision;
      at = page.next;
      if (last !== undefined) yield { kind: 'events', revision: last, events: page.events };
    }
    yield { kind: 'progress', revision };
  }

  /** A member that fails may be the only one with the revision, so its failure takes precedence. */
  async #ask<T>(ask: (questions: Questions) => Promise<T>): Promise<T> {
    let failure: unknown = storeError('STORE_UNREACHABLE', 'No member has the history');
    for (const member of this.#members) {
      try {
        return await member.ask(ask);
      } catch (error) {
        const isFirst = member === this.#members[0];
        if (isFirst) failure = error;
        const isAnswer = hasCode(error, 'STORE_COMPACTED') || hasCode(error, 'STORE_AUTH_REFUSED');
        if (!isStoreError(error) || (isFirst && isAnswer)) throw error;
      }
    }
    throw failure;
  }
}
