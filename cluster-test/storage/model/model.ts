/**
 * The store as plainly as it can be written: a copy of all keys for each revision, and a list of
 * its events. It forgets nothing, so it can judge a read of any age. It runs no code of the store.
 */
import { order, pairsIn, type Keys } from './pairs';
import { ALL, type Command, type Event, type Operation, type Pair, type Result } from './plain';
import { Rejection, Transaction } from './transaction';

/** All but the keys, after one entry of the log. */
export interface Position {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: ReadonlySet<string>;
  readonly alarms: readonly string[];
  /** The password hash of each user. */
  readonly users: Readonly<Record<string, string>>;
  /** The address of the first member. */
  readonly address: string;
}

/** A version of a key, and the revision that replaced or deleted it. That is 0 if none did. */
export interface Version {
  readonly pair: Pair;
  readonly endRevision: number;
}

interface Revision {
  readonly keys: Keys;
  readonly events: readonly Event[];
}

const EMPTY: Revision = { keys: new Map(), events: [] };
/** What a restore does not keep. */
const FOUNDED = { alarms: [], address: 'm1:1' } as const;

export class Model {
  #now: Position = { ...FOUNDED, revision: 1, compactRevision: 0, leases: new Set(), users: {} };
  #revisions: Revision[] = [EMPTY, EMPTY];

  get now(): Position {
    return this.#now;
  }

  keysAt(revision: number): Keys {
    return (this.#revisions[revision] as Revision).keys;
  }

  /** The events of the revisions `from` to `to`, in order. */
  events(from: number, to = this.#now.revision): Event[] {
    return this.#revisions.slice(from, to + 1).flatMap(({ events }) => events);
  }

  /** All versions up to a revision: in key order, and newest first. */
  versions(revision: number): Version[] {
    const current = pairsIn(this.keysAt(revision), ALL).map((pair) => ({ pair, endRevision: 0 }));
    const ended = this.events(0, revision).flatMap(({ previous, keyValue }) =>
      previous ? { pair: previous, endRevision: keyValue.modRevision } : [],
    );
    return [...current, ...ended].sort(
      (a, b) => order(a.pair.key, b.pair.key) || b.pair.modRevision - a.pair.modRevision,
    );
  }

  /** The store that a backup taken at `position` restores. A `bump` discards the history. */
  restored(position: Position, bump: number): Model {
    const model = new Model();
    const revision = position.revision + bump;
    const compactRevision = bump === 0 ? position.compactRevision : revision;
    const unchanged = { keys: this.keysAt(position.revision), events: [] };
    model.#now = { ...position, ...FOUNDED, revision, compactRevision };
    model.#revisions = this.#revisions.slice(0, position.revision + 1);
    while (model.#revisions.length <= revision) model.#revisions.push(unchanged);
    return model;
  }

  /** `index` is that of the command's entry. */
  apply(command: Command, index = 0): Result {
    try {
      this.#checkAlarms(command);
      return this.#apply(command, index);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      return { kind: 'failed', revision: this.#now.revision, error: error.message };
    }
  }

  #apply(command: Command, index: number): Result {
    const { revision, leases, alarms } = this.#now;
    switch (command.kind) {
      case 'txn':
        return { kind: 'txn', result: this.#write((change) => change.run(command.txn)) };
      case 'put':
      case 'deleteRange': {
        const txn = { compare: [], success: [command], failure: [] };
        const [result] = this.#write((change) => change.run(txn)).results;
        return { ...result, revision: this.#now.revision } as Result;
      }
      case 'compact':
        this.#compact(command.revision);
        return { kind: 'compact', revision };
      case 'leaseGrant':
        if (leases.has(command.leaseId)) throw new Rejection('STORE_LEASE_EXISTS');
        this.#now = { ...this.#now, leases: new Set([...leases, command.leaseId]) };
        return { ...command, revision };
      case 'leaseRevoke': {
        if (!leases.has(command.leaseId)) throw new Rejection('STORE_LEASE_NOT_FOUND');
        const deleted = this.#endLease(command.leaseId);
        return { kind: 'leaseRevoke', revision: this.#now.revision, deleted };
      }
      case 'leaseExpire': {
        const expired = command.leaseIds.filter((leaseId) => leases.has(leaseId));
        for (const leaseId of expired) this.#endLease(leaseId);
        return { kind: 'leaseExpire', revision: this.#now.revision, expired };
      }
      case 'alarm': {
        const others = alarms.filter((kind) => kind !== command.alarm.kind);
        const raised = command.isRaised ? [command.alarm.kind] : [];
        this.#now = { ...this.#now, alarms: [...others, ...raised] };
        return { kind: 'alarm', revision };
      }
      case 'auth':
        this.#changeUser(command.change);
        return { kind: 'auth', revision };
      case 'memberMove':
        this.#now = { ...this.#now, address: command.address };
        return { kind: 'member', revision };
      case 'openSession':
        return {
          kind: 'openSession',
          revision,
          session: { sessionId: index, token: command.token },
        };
    }
  }

  #changeUser(change: Extract<Command, { kind: 'auth' }>['change']): void {
    if (!('user' in change)) throw new Error(`The model has no ${change.kind}`);
    const { [change.user]: found, ...others } = this.#now.users;
    const isNew = change.kind === 'userAdd';
    if (isNew === (found !== undefined)) throw new Rejection('STORE_AUTH_REFUSED');
    const changed = 'passwordHash' in change && { [change.user]: change.passwordHash };
    this.#now = { ...this.#now, users: { ...others, ...changed } };
  }

  #checkAlarms(command: Command): void {
    const kinds = kindsOf(command);
    const grows = kinds.includes('put') || kinds.includes('leaseGrant');
    const writes = grows || kinds.includes('deleteRange') || kinds.includes('leaseRevoke');
    if (writes && this.#now.alarms.includes('corrupt')) throw new Rejection('STORE_CORRUPT');
    if (grows && this.#now.alarms.includes('noSpace')) throw new Rejection('STORE_NO_SPACE');
  }

  #compact(revision: number): void {
    const isWhole = revision === this.#now.revision && this.#now.alarms.includes('noSpace');
    const compactRevision = revision + Number(isWhole);
    if (compactRevision <= this.#now.compactRevision) throw new Rejection('STORE_COMPACTED');
    if (revision > this.#now.revision) throw new Rejection('STORE_FUTURE_REVISION');
    this.#now = { ...this.#now, compactRevision };
  }

  #endLease(leaseId: string): number {
    const pairs = pairsIn(this.keysAt(this.#now.revision), ALL);
    const attached = pairs.filter((pair) => pair.leaseId === leaseId);
    this.#write((change) => attached.forEach((pair) => change.delete(pair)));
    const leases = [...this.#now.leases].filter((each) => each !== leaseId);
    this.#now = { ...this.#now, leases: new Set(leases) };
    return attached.length;
  }

  #write<T>(run: (change: Transaction) => T): T {
    const { revision, leases } = this.#now;
    const keysAt = (wanted: number): Keys => {
      const error = whyUnreadable(wanted, this.#now);
      if (error !== undefined) throw new Rejection(error);
      return this.keysAt(wanted);
    };
    const change = new Transaction({ revision, leases, keys: this.keysAt(revision), keysAt });
    const result = run(change);
    if (change.events.length > 0) this.#now = { ...this.#now, revision: revision + 1 };
    if (change.events.length > 0) this.#revisions.push(change);
    return result;
  }
}

/** The error of a read at `revision`, if it has one. 0 is the latest. */
export function whyUnreadable(revision: number, position: Position): string | undefined {
  if (revision === 0 || revision === position.revision) return undefined;
  if (revision < position.compactRevision) return 'STORE_COMPACTED';
  return revision > position.revision ? 'STORE_FUTURE_REVISION' : undefined;
}

function kindsOf(step: Command | Operation): string[] {
  if (step.kind !== 'txn') return [step.kind];
  return [...step.txn.success, ...step.txn.failure].flatMap(kindsOf);
}
