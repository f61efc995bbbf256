/** Reads the past from the member whose history reaches furthest below the compact revision. */
import { keyAfter } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import type { Clock } from '../../base/ports/clock';
import { clientAddressOf, isStoreError, storeError } from '../../store';
import type { KeyRange, KvWatch, ListResult, Revision, WatchBatch } from '../../store';
import type { EventPosition, Reach } from '../../store/retained';
import { Questions, type KvClient } from '../../store/wire';
import type { StoreAccess } from '../../setup/connect/store-access';
import type { PastKv } from './history';
import type { GrantOf } from './leases';
import { revisionBefore, timeOf, type Dated, type Moment } from './times';

/** A cluster's past. The caller closes it. */
export interface Retained {
  readonly clusterId: string;
  /** A `STORE_COMPACTED` error names the oldest retained revision as `compactRevision`. */
  readonly kv: PastKv;
  /** The oldest revision whose events a member has. */
  readonly eventsRevision: number;
  /** The time by which a revision was written. It can be late by a sixtieth of its age, or 10 s. */
  readonly timeOf: (revision: number) => number | undefined;
  /** The last revision that is known to be older. */
  readonly revisionBefore: (moment: Moment) => number;
  readonly grantOf: GrantOf;
  /** The members that were not reached, or have no leader, each with its address. */
  readonly absent: readonly string[];
  readonly close: () => void;
}

type Access = Pick<StoreAccess, 'network' | 'endpoints'>;

const REACH_TIMEOUT_MS = 5_000;
/** A page may pass many changes on a slow disk. */
const PAGE_TIMEOUT_MS = 5 * 60_000;

/** Asks every member how far it reaches. Throws if none responds. */
export async function openRetained(
  { network, endpoints }: Access,
  client: KvClient,
  clock: Clock,
): Promise<Retained> {
  const { clusterId } = await client.status();
  const ask = async (address: string): Promise<Source[]> => {
    const member = new Member({ network, clock, address, expectedClusterId: clusterId });
    const reach = await member.reach();
    if (reach === undefined) return [];
    return [{ member, reach, aheadMs: reach.nowMs - clock.wallMs() }];
  };
  const given = (await Promise.all(endpoints.map(ask))).flat();
  const { members: listed } = await client.memberList();
  const others = listed
    .filter(({ memberId }) => !given.some(({ member }) => member.memberId === memberId))
    .map(clientAddressOf)
    .filter((address) => address !== '' && !endpoints.includes(address));
  const sources = [...given, ...(await Promise.all(others.map(ask))).flat()];
  sources.sort((a, b) => a.reach.retainedRevision - b.reach.retainedRevision);
  const [furthest] = sources;
  if (furthest === undefined) {
    throw new CommandError(
      'No member responded with its history. Nothing was changed. Check the members with ' +
        '`keelson status`, and repeat the command.',
    );
  }
  const members = sources.map(({ member }) => member);
  const answered = new Set(members.map(({ memberId }) => memberId));
  const absent = listed
    .filter((each) => !answered.has(each.memberId) && clientAddressOf(each) !== '')
    .map((each) => `${each.name} at ${clientAddressOf(each)}`);
  return {
    clusterId,
    absent,
    kv: new RetainedKv(client, members),
    eventsRevision: furthest.reach.eventsRevision,
    timeOf: (revision) => timeOf(sources, revision),
    revisionBefore: (moment) => revisionBefore(sources, moment),
    grantOf: grantsFrom(members),
    close: () => members.forEach((member) => member.close()),
  };
}

interface Source extends Dated {
  readonly member: Member;
}

/** The leases that are asked for in one turn share a request. */
function grantsFrom(members: readonly Member[]): GrantOf {
  let next: { leaseIds: string[]; revisions: Promise<readonly number[]> } | undefined;
  const send = async (leaseIds: readonly string[]): Promise<readonly number[]> => {
    await Promise.resolve();
    next = undefined;
    const request = { kind: 'leaseGrants', leaseIds } as const;
    return (await askAny(members, (to) => to.ask(request, request.kind))).revisions;
  };
  return async (leaseId) => {
    if (next === undefined) {
      const leaseIds: string[] = [];
      next = { leaseIds, revisions: send(leaseIds) };
    }
    const at = next.leaseIds.push(leaseId) - 1;
    const revision = (await next.revisions)[at];
    return revision === 0 ? undefined : revision;
  };
}

type MemberOptions = Pick<
  ConstructorParameters<typeof Questions>[0],
  'network' | 'clock' | 'address' | 'expectedClusterId'
>;

/** One request at a time to one member, on a new connection after each failure. */
class Member {
  memberId = '';
  readonly #options: MemberOptions;
  #questions: Questions | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: MemberOptions) {
    this.#options = options;
  }

  /** Undefined if the member is unreachable, or has no leader. */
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
      objection: ({ memberId }) => {
        this.memberId = memberId;
        return undefined;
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
    return askAny(this.#members, (to) => to.ask(request, 'list', PAGE_TIMEOUT_MS));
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
      const page = await askAny(this.#members, (to) =>
        to.ask(request, 'retainedEvents', PAGE_TIMEOUT_MS),
      );
      const last = page.events.at(-1)?.keyValue.modRevision;
      at = page.next;
      if (last !== undefined) yield { kind: 'events', revision: last, events: page.events };
    }
    yield { kind: 'progress', revision };
  }
}

/** A member that fails may be the only one with the revision, so its failure takes precedence. */
async function askAny<T>(
  members: readonly Member[],
  ask: (questions: Questions) => Promise<T>,
): Promise<T> {
  let failure: unknown = storeError('STORE_UNREACHABLE', 'No member has the history');
  for (const member of members) {
    try {
      return await member.ask(ask);
    } catch (error) {
      const isFirst = member === members[0];
      if (isFirst) failure = error;
      const isAnswer = hasCode(error, 'STORE_COMPACTED') || hasCode(error, 'STORE_AUTH_REFUSED');
      if (!isStoreError(error) || (isFirst && isAnswer)) throw error;
    }
  }
  throw failure;
}
