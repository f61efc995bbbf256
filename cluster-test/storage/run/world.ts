/** What lasts through a run: the clock, the log, the member in service, and the injected faults. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { delay, type Cancel } from '../../../base/ports/clock';
import type { FaultPoint } from '../../../base/ports/fault-point';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { drawTuning } from '../../fault-injection/harness/draw-tuning';
import { VerificationCheck } from '../check/verification';
import type { WatchCheck } from '../check/watch';
import { Log } from '../model/log';
import type { Flip, Plan, Settings } from '../plan/plan';
import { DrivenClock } from '../subject/driven-clock';
import { flipBit } from '../subject/files';
import { Member, type Home } from '../subject/member';
import { installTaps } from '../subject/taps';

/** A file in the run's directory. After a flipped bit, LevelDB may abort the process. */
export const DAMAGE_NOTE = 'damaged';
/** A wait that lasts this many turns of the clock's timer is a hang. They take 1 ms at least. */
const HANG_TICKS = 20_000;
const STALL_MS_MAX = 200;

export class World {
  readonly settings: Settings;
  readonly clock: DrivenClock;
  log = new Log();
  /** Fills an empty directory with the state at which the log begins. */
  found: (home: Home) => Promise<void> = () => Promise.resolve();
  /** The stopped sender of the last transfer. */
  stale: Home | undefined;
  watches: WatchCheck[] = [];
  /** Whether a table or a record was damaged since the last rebuild. */
  isDamaged = false;
  readonly #directory: string;
  readonly #random: Random;
  readonly #removeTaps: () => void;
  readonly #running = new Set<Member>();
  readonly #waiters = new Set<() => void>();
  readonly #breach = Promise.withResolvers<never>();
  #member: Member | undefined;
  /** Absent where the taps could not tell two databases apart. */
  #verification: VerificationCheck | undefined;
  #liftFault: Cancel | undefined;
  #paths = 0;

  constructor({ seed, settings }: Plan, directory: string) {
    this.settings = settings;
    this.#directory = directory;
    this.#random = new SeededRandom(`run ${seed}`);
    const onTick = (): void => this.#waiters.forEach((check) => check());
    this.clock = new DrivenClock(this.#random.fork('clock'), settings.clockStepMsMax, onTick);
    this.#removeTaps = this.#tap();
  }

  /** The member in service. */
  get member(): Member {
    if (this.#member === undefined) throw new Error('No member has started');
    return this.#member;
  }

  /** A path that nothing has used. */
  newPath(): string {
    return join(this.#directory, String(++this.#paths));
  }

  newHome(): Home {
    const root = this.newPath();
    mkdirSync(root);
    const tuning = drawTuning(this.#random.fork(`home ${this.#paths}`));
    return { root, tuning, keptFrom: undefined, erasedBelow: 0 };
  }

  /** Starts a member, which applies nothing yet. */
  async open(home: Home): Promise<Member> {
    const { log, settings, clock } = this;
    this.#verification = this.#running.size > 0 ? undefined : new VerificationCheck(home.root);
    const options = { home, log, settings, clock, random: this.#random, faults: this.#faults };
    const member = await Member.open(options);
    this.#running.add(member);
    return member;
  }

  /** Puts a member in service. */
  serve(member: Member): void {
    this.#member = member;
    member.isFollowing = true;
    member.spawn(member.catchUp());
  }

  /** Replaces all members by one without damage, which applies the whole log. */
  async rebuild(): Promise<void> {
    await this.discardAll();
    this.isDamaged = false;
    rmSync(join(this.#directory, DAMAGE_NOTE), { force: true });
    this.stale = undefined;
    const home = this.newHome();
    await this.found(home);
    const member = await this.open(home);
    home.keptFrom = member.position.revision;
    this.serve(member);
  }

  async discardAll(): Promise<void> {
    this.liftFault();
    this.watches = [];
    const members = [...this.#running];
    this.#running.clear();
    await this.wait(Promise.all(members.map((member) => member.discard())), 'a stop', []);
  }

  /** Stops a member cleanly. */
  async close(member: Member): Promise<void> {
    await this.wait(member.close(), 'a clean stop', [member]);
    this.#running.delete(member);
  }

  /** Awaits `work`. Rejects if a member fails first, or if it hangs. */
  async wait<T>(work: Promise<T>, what: string, members = [...this.#running]): Promise<T> {
    const failures = members.map(({ failure }) => failure);
    let isDone = false;
    const timeout = this.#poll(() => isDone, what).then(() => work);
    try {
      return await Promise.race([this.#breach.promise, ...failures, work, timeout]);
    } finally {
      isDone = true;
    }
  }

  /** Waits for a condition that no event announces. */
  until(isMet: () => boolean, what: string, members?: Member[]): Promise<void> {
    let isOver = false;
    const met = this.#poll(() => isOver || isMet(), what);
    return this.wait(met, what, members).finally(() => (isOver = true));
  }

  flip(root: string, flip: Flip): void {
    // First, since LevelDB's thread may meet the bit at once.
    writeFileSync(join(this.#directory, DAMAGE_NOTE), '');
    if (flipBit(root, flip)) this.isDamaged = true;
    if (!this.isDamaged) rmSync(join(this.#directory, DAMAGE_NOTE));
  }

  /** Starts a shortage in place of any earlier one. `begin` returns how to end it. */
  injectFor(ms: number, begin: () => Cancel): void {
    this.liftFault();
    // The member may move to a new database.
    this.#verification = undefined;
    const lift = begin();
    const cancel = this.clock.after(ms, () => this.liftFault());
    this.#liftFault = () => {
      cancel();
      lift();
    };
  }

  liftFault(): void {
    this.#liftFault?.();
    this.#liftFault = undefined;
  }

  dispose(): void {
    this.liftFault();
    this.clock.stop();
    this.#removeTaps();
  }

  #poll(isMet: () => boolean, what: string): Promise<void> {
    this.clock.ticks = 0;
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (isMet()) resolve();
        else if (this.clock.ticks > HANG_TICKS) reject(new Error(`The wait for ${what} hangs`));
        else return;
        this.#waiters.delete(check);
      };
      this.#waiters.add(check);
      check();
    });
  }

  /** A batch that is written at once cannot stall before it is published. */
  readonly #faults: FaultPoint = (step) => (step === 'applyAfterBatch' ? undefined : this.#stall());

  #stall(): Promise<void> | undefined {
    const random = this.#random;
    if (random.unit() >= this.settings.stallShare) return undefined;
    return delay(this.clock, random.below(20) === 0 ? random.below(STALL_MS_MAX) : 0);
  }

  #slowDisk(): Promise<void> {
    return delay(this.clock, this.#random.unit() * this.settings.verifyMsMax);
  }

  #tap(): () => void {
    return installTaps({
      beforeWrite: () => {
        if (this.#member?.disk.rejectsWrite() !== true) return;
        const error = new Error('IO error: 000001.log: No space left on device');
        throw Object.assign(error, { code: 'LEVEL_IO_ERROR' });
      },
      mergesAll: () => this.#random.below(this.#verification?.isPending === true ? 2 : 40) === 0,
      afterLookup: async (read) => {
        // Lookups and checks share the threads and the disk, so each is as slow as the other.
        await (this.#verification?.isPending === true ? this.#slowDisk() : this.#stall());
        this.#verification?.afterLookup(read);
      },
      afterRead: (read) => {
        const breach = this.#verification?.afterRead(read);
        if (breach !== undefined) this.#breach.reject(breach);
      },
      beforeVerifying: () => {
        this.#verification?.beforeVerifying();
        return this.#slowDisk();
      },
      verified: (number) => this.#verification?.verified(number),
    });
  }
}
