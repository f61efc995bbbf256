/** A machine with a mount point, whose supervisor restarts one member with fixed settings. */
import { hasCode } from '../../../base/error';
import type { Network } from '../../../base/ports/network';
import type { SimProcess } from '../../../base/test-support/simulator';
import type { MemberAddress } from '../../../store/membership';
import { checkChange, checkDismissal, observe, observeLink } from './checks';
import { explainsExit } from './damaged-files';
import { MemberProcess } from './member-process';
import type { ClusterSettings } from './plan';
import type { Backup, MachineView, ProcessView, Site } from './site';
import { Volume } from './volume';

const STEP_CRASH_RATE = 0.15;
/** A first start has some thirty changes to the disk. */
const CHANGE_CRASH_RATE = 0.01;

/** Twins have the same `settings` and `listed`. */
export class Machine implements MachineView {
  readonly site: Site;
  readonly name: string;
  readonly settings: ClusterSettings;
  readonly listed: MemberAddress;
  /** Addresses that lead elsewhere from this machine, as with a stale DNS cache. */
  readonly routes = new Map<string, Machine>();
  mounted: Volume;
  running: MemberProcess | undefined;
  /** The backup directory, oldest first. It outlasts the volumes. */
  backups: Backup[] = [];
  /** `--initial-cluster-state=existing`. */
  isExisting = false;
  /** Called at each step of a healing. */
  onStep: (() => void) | undefined;
  #isOn = false;

  constructor(site: Site, name: string, settings: ClusterSettings, listed: MemberAddress) {
    this.site = site;
    this.name = name;
    this.settings = settings;
    this.listed = listed;
    this.mounted = this.#newVolume();
    site.machines.push(this);
  }

  /** The machine that `address` leads to from here. */
  reach(address: string): MachineView | undefined {
    return this.routes.get(address) ?? this.site.routes.get(address);
  }

  /** Changes what the path leads to. A running process is not told. */
  mount(volume = this.#newVolume()): void {
    this.site.note(`${this.name} has ${volume.name} instead of ${this.mounted.name}`);
    this.mounted = volume;
  }

  start(): void {
    this.#isOn = true;
    if (this.running !== undefined) return;
    const running = (this.running = new MemberProcess(this));
    this.site.note(`${this.name} starts on ${this.mounted.name}`);
    running.run().catch((error: unknown) => this.#onExit(running, error));
  }

  /** Kills the member, and does not restart it. */
  stop(): void {
    this.#isOn = false;
    this.crash();
  }

  /** Kills the member, or cuts the power. The supervisor starts it again. */
  crash(): void {
    const { running, site } = this;
    if (running === undefined) return;
    site.spawn(observe(running));
    this.running = undefined;
    running.process.kill();
    const { volume } = running;
    const isPowerCut = site.hasFaults && site.chance(0.5);
    site.note(`${this.name} ${isPowerCut ? 'loses power' : 'is killed'}`);
    if (isPowerCut) volume.disk.powerCut();
    volume.engines = isPowerCut ? volume.engines.powerCut(site.random) : volume.engines.killed();
    site.simulator.schedule(100 + site.random.below(1_500), () => this.#isOn && this.start());
  }

  /** May crash the member at a named step, and then never resolves. */
  step(name: string): Promise<void> | undefined {
    this.onStep?.();
    if (!this.site.hasFaults || !this.site.chance(STEP_CRASH_RATE)) return undefined;
    this.site.count(name, this.name);
    this.crash();
    return new Promise(() => undefined);
  }

  /** The member listens on its machine, whether or not its address leads there. */
  networkOf(running: ProcessView): Network {
    const network = this.site.network.of(running.process);
    return {
      dial: (address, protocol, handler) => {
        const target = this.reach(address);
        const observed = protocol === 'raft' ? observeLink(running, target, handler) : handler;
        return network.dial(`${target?.name}:1`, protocol, observed);
      },
      listen: async (address, accept) => {
        const listener = await network.listen(`${this.name}:1`, accept);
        return { ...listener, address };
      },
    };
  }

  #newVolume(): Volume {
    const { site } = this;
    const name = `v${site.volumes.length + 1}`;
    const volume = new Volume(site.simulator, name, this.settings, this.listed.address);
    site.volumes.push(volume);
    volume.disk.beforeChange = (operation, path) => {
      checkChange(site, volume, `${operation} ${path}`);
      const holder = holderOf(site, volume.lockedBy);
      const isFirstStart = holder !== undefined && volume.appliedIndex === 0;
      if (!isFirstStart || !site.hasFaults || !site.chance(CHANGE_CRASH_RATE)) return;
      site.count('crashAtFirstWrites', holder.name);
      // The write itself still happens, as the last one.
      site.simulator.schedule(0, () => holder.crash());
    };
    return volume;
  }

  #onExit(running: MemberProcess, error: unknown): void {
    if (running !== this.running) return;
    const { site, name } = this;
    const { volume } = running;
    site.note(`${name} exits: ${String(error)}`);
    if (hasCode(error, 'STORE_MEMBER_REMOVED')) {
      site.count('dismissed', name);
      volume.isDismissed = true;
      site.spawn(checkDismissal(site, volume));
    } else if (site.hasTwoHistories && String(error).includes('have different histories')) {
      site.count('stoppedAtOtherHistory', name);
    } else if (explainsExit(volume.damagedFile, error)) {
      site.count('stoppedAtDamage', name);
      volume.isDismissed = true;
    } else if (hasCode(error, 'DIRECTORY_LOST')) {
      site.count(running.replica ? 'diskUnderMember' : 'diskDuringFirstStart', name);
    } else if (hasCode(error, 'RAFT_DIRECTORY_UNUSABLE') && !volume.hasData) {
      site.count('refusedToStartEmpty', name);
    } else {
      site.complaints.add('no member exits unexpectedly', { name, error: String(error) });
    }
    this.crash();
  }
}

function holderOf({ machines }: Site, process: SimProcess | undefined): MachineView | undefined {
  return machines.find(({ running }) => running !== undefined && running.process === process);
}
