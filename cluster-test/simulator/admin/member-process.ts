/**
 * One life of a member, in the order of `keelson etcd`. The first start, the replica and the
 * promotion are the product's. The IDs in `member.json` and the held directory, which need real
 * files, are modelled: the process keeps the volume that it has locked, and stops once its path
 * leads elsewhere.
 */
import { assert } from '../../../base/assert';
import { KeelsonError } from '../../../base/error';
import { delay } from '../../../base/ports/clock';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import type { SimProcess } from '../../../base/test-support/simulator';
import { RAFT_DEFAULTS } from '../../../raft';
import { redialMsOf } from '../../../raft/identity';
import { enterService } from '../../../store/replica/membership/promotion';
import { firstStart, Replica } from '../../../store/replica';
import type { ReplicaOptions } from '../../../store/replica/replica-options';
import { checkChange, checkFounder } from './checks';
import { backUpOnSchedule, newestBackup } from './scheduled-backups';
import type { MachineView, ProcessView } from './site';
import type { Identity, Volume } from './volume';

const WATCH_INTERVAL_MS = 250;
const WAL_SEGMENT_BYTES = 32 * 1024;

type Edges = Pick<ReplicaOptions, 'clock' | 'random' | 'disk' | 'network' | 'logger'>;

/** A life ends when its machine kills `process`. */
export class MemberProcess implements ProcessView {
  readonly machine: MachineView;
  readonly process: SimProcess;
  /** What its path led to at the start. */
  readonly volume: Volume;
  replica: Replica | undefined;
  hasReportedFounding = false;
  readonly #edges: Edges;
  /** The step after which the path led elsewhere. */
  #lostAtStep: string | undefined;

  constructor(machine: MachineView) {
    const { simulator } = machine.site;
    this.machine = machine;
    this.process = simulator.process(machine.name);
    this.volume = machine.mounted;
    this.#edges = {
      clock: this.process.clock,
      random: simulator.random.fork(`${machine.name} ${simulator.eventCount}`),
      disk: this.volume.disk.of(this.process),
      network: machine.networkOf(this),
      logger: this.#logger(),
    };
  }

  /** Rejects with the cause of its exit. */
  async run(): Promise<void> {
    const { machine, volume, process } = this;
    assert(volume.lockedBy?.isAlive !== true, 'a volume is mounted on one machine');
    volume.lockedBy = process;
    // The real one exits at each start.
    if (volume.isDismissed) return;
    volume.hasStartedWithoutBackups ||= newestBackup(machine) === undefined;
    const mustAsk = machine.settings.isSelfHealing || volume.identity?.isJoining !== true;
    const isEmpty = mustAsk && !volume.hasData;
    const config = (isEmpty ? undefined : volume.identity) ?? (await this.#identify());
    this.#confirmDirectory();
    volume.hasData = true;
    const replica = await Replica.open({ ...this.#edges, config, engines: volume.engines });
    this.replica = replica;
    await Promise.all([replica.run(), this.#watchDirectory(), this.#serve(replica)]);
  }

  async #identify(): Promise<Identity> {
    const { machine, volume } = this;
    const { settings, listed, isExisting, site } = machine;
    const { clusterId, members, token } = settings;
    const withoutHealing = isExisting ? 'adopt' : 'found';
    const found = await firstStart(
      {
        intent: settings.isSelfHealing ? 'heal' : withoutHealing,
        name: listed.name,
        members,
        clusterId,
        token: token === '' ? undefined : token,
        mayFound: !isExisting && volume.identity?.isJoining !== true,
        location: volume.name,
        listenMs: redialMsOf(RAFT_DEFAULTS),
        recovery: '',
        remedies: { replace: () => '', add: '', adopt: '' },
      },
      {
        ...this.#edges,
        faults: (step) => this.#step(step),
        requireEmpty: () => this.#confirmDirectory(),
        findBackup: () => Promise.resolve(newestBackup(machine)?.name),
      },
    );
    assert(found.kind !== 'joiner', 'a member of keelson etcd never adds itself');
    this.#confirmDirectory();
    const isJoining = found.kind === 'added';
    const own = isJoining ? found : { ...listed, clusterId, members };
    const identity = {
      clusterId: own.clusterId,
      memberId: own.memberId,
      name: own.name,
      address: listed.address,
      peers: own.members,
      isJoining,
      walSegmentBytes: WAL_SEGMENT_BYTES,
      token,
    };
    checkChange(site, volume, 'write member.json');
    volume.identity = identity;
    if (isJoining) site.count(isExisting ? 'adopted' : 'healed', machine.name);
    else checkFounder(site, volume);
    await machine.step('healAfterIdentity');
    return identity;
  }

  /** Between two steps of a healing lies one change of the cluster's members. */
  #step(step: string): Promise<void> | undefined {
    const { machine, volume } = this;
    if (this.#lostAtStep !== undefined) {
      const details = { machine: machine.name, lostAt: this.#lostAtStep, reached: step };
      machine.site.complaints.add('a member without its directory changes no cluster', details);
    }
    const crash = machine.step(step);
    if (machine.mounted !== volume) this.#lostAtStep = step;
    return crash;
  }

  async #serve(replica: Replica): Promise<void> {
    const { machine, process } = this;
    const context = { clock: process.clock, logger: nullLogger };
    await enterService(replica, context, new AbortController().signal, async () => {
      const isLearner = replica.figures().isLearner;
      if (isLearner && process.isAlive) await machine.step('healBeforePromote');
    });
    if (machine.settings.hasBackups) await backUpOnSchedule(this, replica);
  }

  async #watchDirectory(): Promise<never> {
    for (;;) {
      await delay(this.process.clock, WATCH_INTERVAL_MS);
      this.#confirmDirectory();
    }
  }

  #confirmDirectory(): void {
    if (this.machine.mounted === this.volume) return;
    throw new KeelsonError('DIRECTORY_LOST', 'its path leads elsewhere', { retriable: false });
  }

  #logger(): Logger {
    const note: Logger['warn'] = (message, fields) => {
      this.hasReportedFounding ||= message.includes('another founding');
      const { site, name } = this.machine;
      site.note(`${name}: ${message} ${JSON.stringify(fields ?? {})}`);
    };
    const logger: Logger = { ...nullLogger, warn: note, error: note, with: () => logger };
    return logger;
  }
}
