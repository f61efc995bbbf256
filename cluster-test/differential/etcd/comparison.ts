/** Sends each step to a keelson store and to etcd, and compares the responses. */
import { keyAfter } from '../../../base/encoding/bytes';
import type { Operation, Revision, Txn, WatchEvent } from '../../../store';
import { COMMON_KEY, SET_UP } from './auth-steps';
import type { Difference } from './known-differences';
import { toBytes, toLeaseId, toOperation, toRange, toRevision, type Present } from './request';
import { shownEvent, shownLease, shownOutcome, shownResult } from './shown';
import type { AuthStep, OperationStep, Step } from './step';
import type { Answered, Subject, SubjectWatch, WatchEnd } from './subject';

type WatchStep = Extract<Step, { readonly do: 'watch' }>;

interface OpenWatch {
  readonly step: WatchStep;
  readonly startRevision: Revision;
  readonly compactRevision: number;
  readonly ours: SubjectWatch;
  readonly theirs: SubjectWatch;
}

const IMPOSSIBLE = {
  range: { key: toBytes(COMMON_KEY) },
  operator: 'less',
  target: 'version',
  number: 0,
} as const;

/** etcd serves a historical watch after up to 100 ms, so several watches share that wait. */
const OPEN_WATCHES_MAX = 8;

/** One run against a keelson store and an etcd, both initially empty. */
export class Comparison {
  readonly #keelson: Subject;
  readonly #etcd: Subject;
  readonly #report: (difference: Difference) => void;
  readonly #leases = new Map<number, string>();
  #watches: OpenWatch[] = [];
  #revision = 1 as Revision;
  #compactRevision = 0;
  #hasUsers = false;
  #isAuthOn = false;
  /** Counts by step kind and outcome, to show the coverage of a run. */
  readonly outcomes = new Map<string, number>();

  /** `report` is called with each difference. */
  constructor(
    subjects: { readonly keelson: Subject; readonly etcd: Subject },
    report: (difference: Difference) => void,
  ) {
    this.#keelson = subjects.keelson;
    this.#etcd = subjects.etcd;
    this.#report = report;
  }

  /** Runs one step on both stores. */
  async take(step: Step): Promise<void> {
    switch (step.do) {
      case 'watch':
        return this.#openWatch(step);
      case 'compact': {
        // Otherwise undelivered events could be compacted in one store and not in the other.
        await this.settle();
        const revision = toRevision(this.#present, step.back);
        const isDone = await this.#askBoth(step, (subject) => subject.compact(revision));
        if (isDone) this.#compactRevision = revision;
        return;
      }
      case 'grantLease':
        return this.#grantLease(step);
      case 'revokeLease':
      case 'keepAliveLease': {
        const leaseId = toLeaseId(this.#present, step.lease);
        await this.#askBoth(step, (subject) => subject[step.do](leaseId));
        return;
      }
      case 'leaseTimeToLive': {
        const leaseId = toLeaseId(this.#present, step.lease);
        await this.#askBoth(step, async (subject) => {
          const { revision, result } = await subject.leaseTimeToLive(leaseId, step.withKeys);
          return { revision, result: shownLease(result) };
        });
        return;
      }
      case 'switchAuth':
        return this.#switchAuth();
      case 'auth':
        await this.#change(step);
        return;
      case 'as':
        await this.#become(this.#isAuthOn ? step.user : undefined);
        await this.take(step.step);
        await this.#become(this.#isAuthOn ? 'root' : undefined);
        return;
      case 'leaseList':
        await this.#askBoth(step, (subject) => subject.leaseList());
        return;
      default:
        return this.#operate(step);
    }
  }

  /** Waits until all open watches have delivered everything, compares and closes them. */
  async settle(): Promise<void> {
    const watches = this.#watches;
    this.#watches = [];
    for (const watch of watches) {
      // Write a marker at the range's first key. Once it arrives, all earlier events have.
      const { keys, filter } = watch.step;
      const mark = { key: keys.from, value: 'end', lease: 0, withPrevious: false };
      do await this.#operate({ do: 'put', ...mark });
      while (this.#revision < watch.startRevision);
      if (filter.noPuts === true) {
        await this.#operate({ do: 'deleteRange', keys: { from: keys.from }, withPrevious: false });
      }
      await this.#compareWatch(watch, this.#revision);
    }
  }

  /** Settles open watches first, because keelson ends a watch whose user loses permission. */
  async #switchAuth(): Promise<void> {
    await this.settle();
    if (!this.#hasUsers) for (const step of SET_UP) await this.#change(step);
    this.#hasUsers = true;
    const method = this.#isAuthOn ? 'authDisable' : 'authEnable';
    const isSwitched = await this.#change({ do: 'auth', method, request: {} });
    if (isSwitched) this.#isAuthOn = !this.#isAuthOn;
    for (const { users } of [this.#keelson, this.#etcd]) users?.forget();
    await this.#become(this.#isAuthOn ? 'root' : undefined);
  }

  /** Skipped over keelson's native protocol, which has no users. */
  async #change(step: AuthStep): Promise<boolean> {
    if (this.#keelson.users === undefined) return false;
    const revision = this.#revision;
    return this.#askBoth(step, async ({ users }) => {
      const asked = await users?.ask(step.method, step.request);
      return { revision, result: asked?.result };
    });
  }

  async #become(name: string | undefined): Promise<void> {
    if (this.#keelson.users === undefined) return;
    for (const { users } of [this.#keelson, this.#etcd]) await users?.become(name);
  }

  get #present(): Present {
    return {
      revision: this.#revision,
      leases: this.#leases,
      read: (key) => this.#keelson.read(key),
    };
  }

  async #operate(step: OperationStep): Promise<void> {
    const operation = await toOperation(this.#present, step);
    await this.#askBoth(step, async (subject, refusal) => {
      if (refusal?.includes('permission denied') === true && operation.kind === 'txn') {
        for (const part of untakenParts(operation.txn)) await subject.operate(part);
        return { revision: this.#revision, result: 'nothing is against it' };
      }
      const asked = refusal?.includes('duplicate key') === true ? untaken(operation) : operation;
      const { revision, result } = await subject.operate(asked);
      return { revision, result: shownResult(result, asked) };
    });
  }

  /** keelson chooses the id and etcd gets the same one, so that lease comparisons agree. */
  async #grantLease(step: Extract<Step, { readonly do: 'grantLease' }>): Promise<void> {
    let leaseId: string | undefined;
    const isDone = await this.#askBoth(step, async (subject) => {
      const granted = await subject.grantLease(step.ttlSeconds, leaseId);
      leaseId = granted.result.leaseId;
      return granted;
    });
    if (isDone && leaseId !== undefined) this.#leases.set(step.lease, leaseId);
  }

  /** Calls keelson, then etcd (with keelson's rejection, if any). True if keelson succeeded. */
  async #askBoth(
    step: Step,
    ask: (subject: Subject, refusal?: string) => Promise<Answered<unknown>>,
  ): Promise<boolean> {
    const answered = ask(this.#keelson);
    const keelson = await shownOutcome(answered);
    const isRefused = keelson.startsWith('refused');
    const etcd = await shownOutcome(ask(this.#etcd, isRefused ? keelson : undefined));
    this.#count(`${step.do} ${isRefused ? keelson : 'answered'}`);
    if (keelson !== etcd) this.#report({ step, keelson, etcd });
    if (!isRefused) this.#revision = (await answered).revision;
    return !isRefused;
  }

  async #openWatch(step: WatchStep): Promise<void> {
    if (this.#watches.length === OPEN_WATCHES_MAX) await this.settle();
    const startRevision =
      step.back === undefined
        ? (Math.max(1, this.#compactRevision) as Revision)
        : toRevision(this.#present, step.back);
    const found = toRange(step.keys);
    const range = 'key' in found ? { start: found.key, end: keyAfter(found.key) } : found;
    const options = { ...step.filter, startRevision };
    const ours = await this.#keelson.watch(range, options);
    const theirs = await this.#etcd.watch(range, options);
    const compactRevision = this.#compactRevision;
    this.#watches.push({ step, startRevision, compactRevision, ours, theirs });
  }

  async #compareWatch(watch: OpenWatch, last: Revision): Promise<void> {
    const { step, compactRevision, ours, theirs } = watch;
    const keelson = byRevision(await ours.until(last), last);
    const etcd = byRevision(await theirs.until(last), last);
    if (!keelson.has(0) && !etcd.has(0)) {
      keelson.set(last + 1, `progress at ${await ours.progress()}`);
      etcd.set(last + 1, `progress at ${await theirs.progress()}`);
    }
    ours.close();
    theirs.close();
    this.#count(`watch ${keelson.has(0) ? 'compacted' : 'delivered'}`);
    for (const revision of new Set([...keelson.keys(), ...etcd.keys()])) {
      const mine = keelson.get(revision) ?? 'nothing';
      const other = etcd.get(revision) ?? 'nothing';
      if (mine === other) continue;
      const isAtCompactRevision = revision === compactRevision;
      this.#report({ step, keelson: mine, etcd: other, isAtCompactRevision });
    }
  }

  #count(outcome: string): void {
    this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
  }
}

/**
 * Wraps an operation in a branch that is never taken. etcd checks all branches for duplicate keys,
 * but misses some, and a write applied by only one store would make all later results differ.
 */
function untaken(operation: Operation): Operation {
  return { kind: 'txn', txn: { compare: [IMPOSSIBLE], success: [operation], failure: [] } };
}

/**
 * Wraps each branch of a transaction so that it is not taken, but its permissions are checked: etcd
 * 3.4 does not check them in nested transactions.
 */
function untakenParts({ compare, success, failure }: Txn): readonly Operation[] {
  return [
    { kind: 'txn', txn: { compare: [...compare, IMPOSSIBLE], success, failure: [] } },
    { kind: 'txn', txn: { compare: [IMPOSSIBLE], success: failure, failure: [] } },
  ];
}

/** The events up to `last`, as one text per revision. The end of a watch is at revision 0. */
function byRevision(
  events: readonly (WatchEvent | WatchEnd)[],
  last: Revision,
): Map<number, string> {
  const texts = new Map<number, string>();
  let highest = 0;
  for (const event of events) {
    const revision = 'compactRevision' in event ? 0 : event.keyValue.modRevision;
    if (revision > last) continue;
    const before = texts.get(revision);
    const text = `${shownEvent(event)}${revision < highest ? ' (too late)' : ''}`;
    texts.set(revision, before === undefined ? text : `${before}; ${text}`);
    highest = Math.max(highest, revision);
  }
  return texts;
}
