/** One life of a member: it applies the log, and compares each result with the model's. */
import type { Clock } from '../../../base/ports/clock';
import type { FaultPoint } from '../../../base/ports/fault-point';
import { nullLogger, type LogFields } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import type { ConfState, Entry } from '../../../raft';
import type { CommandBody } from '../../../store/command';
import { isCorruption } from '../../../store/errors';
import { encodeFencedCommand } from '../../../store/replica/proposals/fenced-command';
import type { BatchResult, StateStore } from '../../../store/state';
import type { StoreTuning } from '../../../store/tuning';
import type { ServedStore } from '../../../store/wire';
import { expectSame } from '../check/violation';
import type { Log, LogEntry } from '../model/log';
import type { Position } from '../model/model';
import { toBytes, toPlain, type Command } from '../model/plain';
import type { Settings } from '../plan/plan';
import { SmallDisk } from './shortages';
import { openStack, type Stack } from './stack';

const BATCH_ENTRIES_MAX = 12;
const REQUEST_ID = { memberId: '00000000000000ff', incarnation: 1, counter: 0 };

/** A member's directory, and what the run knows about it from earlier lives. */
export interface Home {
  readonly root: string;
  readonly tuning: StoreTuning;
  /** All history above this revision must be retained, unless it is old or space is short. */
  keptFrom: number | undefined;
  /** No history below this revision may be offered. */
  erasedBelow: number;
}

export interface MemberOptions {
  readonly home: Home;
  readonly log: Log;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly random: Random;
  readonly faults: FaultPoint;
}

/** The member's process would have exited. */
export class Exit extends Error {
  /** Whether it was applying an entry that cannot be evaluated without reading keys. */
  readonly isForWrite: boolean;

  constructor(cause: unknown, isForWrite: boolean) {
    super(`The member exits, ${isForWrite ? 'in' : 'outside'} the apply of a write`, { cause });
    this.isForWrite = isForWrite;
  }
}

export class Member {
  readonly home: Home;
  readonly log: Log;
  readonly disk: SmallDisk;
  /** A receiver of a snapshot applies nothing until it has installed that. */
  isFollowing = false;
  isStopped = false;
  hasExited = false;
  hasLackedDescriptors = false;
  /** The revision of its last `defragmented` line. */
  defragmentedRevision: number | undefined;
  readonly #options: MemberOptions;
  readonly #failure = Promise.withResolvers<never>();
  readonly #stop = new AbortController();
  readonly #tasks = new Set<Promise<void>>();
  #stack!: Stack;
  #batch: readonly LogEntry[] = [];
  #applying = Promise.resolve();

  static async open(options: MemberOptions): Promise<Member> {
    const member = new Member(options);
    await member.#open();
    return member;
  }

  private constructor(options: MemberOptions) {
    this.#options = options;
    this.home = options.home;
    this.log = options.log;
    this.disk = new SmallDisk(options.home.root);
    this.#failure.promise.catch(() => undefined);
  }

  get stack(): Stack {
    return this.#stack;
  }

  get store(): ServedStore {
    return this.#stack.assembled.store;
  }

  get state(): StateStore {
    return this.#stack.state.current;
  }

  get hasFoundDamage(): boolean {
    return this.#stack.state.damage.found !== undefined;
  }

  /** The model after the last entry that this member has applied. */
  get position(): Position {
    return this.log.positionAt(this.state.applied().index);
  }

  /** Rejects with an {@link Exit}, or with the failure of a task. */
  get failure(): Promise<never> {
    return this.#failure.promise;
  }

  /** Runs work beside the following steps. */
  spawn(work: Promise<unknown>): void {
    const task = work.then(() => undefined, this.fail).finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }

  readonly fail = (error: unknown): void => this.#failure.reject(error);

  readonly exit = (error: unknown, isForWrite = false): void => {
    this.hasExited = true;
    this.fail(new Exit(error, isForWrite));
  };

  /** For work that the test runs in place of a job. Corruption then goes to its policy too (S7). */
  readonly failJob = (error: unknown): void => {
    if (isCorruption(error)) this.#stack.state.damage.report(error);
    else this.exit(error);
  };

  /** Resolves when all tasks have ended, and the member has applied the whole log. */
  async idle(): Promise<void> {
    await Promise.all(this.#tasks);
    await this.catchUp();
  }

  write(command: Command): void {
    this.log.append(command, this.#options.clock.wallMs());
  }

  /** Resolves when it has applied the log. If it exits instead, only {@link failure} says so. */
  catchUp(): Promise<void> {
    this.#applying = this.#applying
      .then(() => this.#applyAll())
      .catch((error: unknown) => {
        this.isFollowing = false;
        this.exit(error, this.#batch.some(readsKeys));
        return this.failure;
      });
    this.#applying.catch(() => undefined);
    return this.#applying;
  }

  /** Stops as on SIGTERM. */
  async close(): Promise<void> {
    this.#stopServing();
    await this.#applying;
    await this.#stack.state.close();
    this.#stop.abort();
  }

  /** Frees the resources of a member that counts as dead. Its files are not used again. */
  async discard(): Promise<void> {
    this.#stopServing();
    this.#stop.abort();
    await Promise.allSettled([this.#applying]);
    await Promise.allSettled([this.#stack.state.close()]);
  }

  async #open(): Promise<void> {
    const { home, clock } = this.#options;
    const info = (message: string, fields?: LogFields): void => {
      if (message === 'defragmented') this.defragmentedRevision = Number(fields?.['revision']);
    };
    this.#stack = await openStack({
      ...this.#options,
      root: home.root,
      tuning: home.tuning,
      disk: this.disk,
      logger: { ...nullLogger, info },
      signal: this.#stop.signal,
      submit: (body) => this.#submit(body),
      onApplied: (outcome) => this.#compare(outcome),
      fail: this.exit,
    });
    const cancel = this.disk.waitForDescriptors({ clock, logger: nullLogger });
    this.#stop.signal.addEventListener('abort', cancel);
  }

  #stopServing(): void {
    this.isStopped = true;
    this.isFollowing = false;
    this.#stack.applier.stop();
    this.#stack.assembled.stop();
  }

  async #submit(body: CommandBody): Promise<void> {
    if (this.isFollowing) this.write(toPlain(body) as Command);
    await this.catchUp().catch(() => undefined);
  }

  async #applyAll(): Promise<void> {
    while (this.isFollowing) {
      const { index, confState } = this.state.applied();
      const entries = (this.#batch = this.log.entriesAfter(index).slice(0, BATCH_ENTRIES_MAX));
      if (entries.length === 0) return;
      await this.#stack.applier.apply(entries.map(encode), confState as ConfState);
    }
  }

  #compare({ entries, results }: BatchResult): void {
    try {
      for (const [at, { index }] of entries.entries()) {
        expectSame(`The result of entry ${index}`, results[at], this.log.entryAt(index)?.result);
      }
    } catch (error) {
      this.fail(error);
    }
  }
}

function readsKeys({ command, result }: LogEntry): boolean {
  const isUnderAlarm = result.kind === 'failed' && result.error === 'STORE_CORRUPT';
  return !isUnderAlarm && ['put', 'deleteRange', 'txn'].includes(command.kind);
}

function encode({ index, command, writeId }: LogEntry): Entry {
  const data = encodeFencedCommand(1, REQUEST_ID, toBytes<CommandBody>(command), { writeId });
  return { index, term: 1, kind: 'normal', data } as Entry;
}
