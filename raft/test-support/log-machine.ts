/** One machine with a Raft log on it, for tests of the log. */
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import {
  openWal,
  type Entry,
  type HardState,
  type Index,
  type MemberId,
  type Term,
  type Wal,
  type WalOptions,
} from '..';
import { SimDisk } from '../../base/test-support/simulator/sim-disk';
import { Simulator, type SimProcess } from '../../base/test-support/simulator/simulator';

/** The cluster id of the test log. */
export const LOG_CLUSTER = '00000000000000c1';
/** The member id of the test log. */
export const LOG_MEMBER = '00000000000000a1';

/** An entry whose data is determined by its index and term. */
export function entry(index: number, term = 1, size = 40): Entry {
  const data = new SeededRandom(`${index}/${term}`).bytes(size);
  return { index: index as Index, term: term as Term, kind: 'normal', data };
}

/** Builds a `HardState` from unbranded values. */
export function hardState(term: number, commitIndex: number, vote?: string): HardState {
  return {
    term: term as Term,
    vote: vote as MemberId | undefined,
    commitIndex: commitIndex as Index,
  };
}

/** A disk that outlives the processes that open the log on it. */
export class LogMachine {
  readonly simulator: Simulator;
  readonly disk: SimDisk;
  process: SimProcess;
  readonly options: Partial<WalOptions>;

  constructor(seed: string, options: Partial<WalOptions> = {}) {
    this.simulator = new Simulator(seed);
    this.disk = new SimDisk(this.simulator, 'a');
    this.process = this.simulator.process('a');
    this.options = options;
  }

  /** Opens the log in a fresh process. */
  open(extra: Partial<WalOptions> = {}): Promise<Wal> {
    return this.simulator.runUntilSettled(this.begin(extra));
  }

  /** Like `open`, but the caller runs the simulator. */
  begin(extra: Partial<WalOptions> = {}): Promise<Wal> {
    this.process.kill();
    this.process = this.simulator.process('a');
    return openWal({
      disk: this.disk.of(this.process),
      directory: 'wal',
      clusterId: LOG_CLUSTER,
      memberId: LOG_MEMBER,
      clock: this.process.clock,
      random: this.simulator.random.fork('wal'),
      logger: nullLogger,
      segmentBytes: 16 * 1024,
      ...this.options,
      ...extra,
    });
  }

  /** Saves and waits until it is durable. */
  async save(wal: Wal, entries: readonly Entry[], state?: HardState): Promise<void> {
    let isDurable = false;
    wal.save({
      hardState: state,
      entries,
      mustSync: true,
      onDurable: () => {
        isDurable = true;
      },
    });
    await this.simulator.runUntil('the save is durable', () => isDurable);
  }

  path(wal: Wal): string {
    return `wal/${wal.segmentNames().at(-1) ?? ''}`;
  }

  powerCut(): void {
    this.process.kill();
    this.disk.powerCut();
  }
}
