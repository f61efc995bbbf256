/**
 * An administrator who makes mistakes with disks, machines and addresses. After each, the status
 * is checked. Most are then repaired, and the others remain for the next mistake.
 */
import { damageFile } from './damaged-files';
import { Machine } from './machine';
import { restoreOldCopies } from './old-copies';
import { areAllVoters, repair, replaceByHand } from './repair';
import { restoreBackup } from './restores';
import type { Site } from './site';
import { checkRivalsAreReported } from './status-check';
import type { Volume } from './volume';
import { wipeDirectories } from './wiped-directories';

const MISTAKES = 4;
/** Enough to found a cluster or to heal, unless a fault interferes. */
const EPISODE_MS = 8_000;

/** Runs the cluster of `plan.home`. */
export class Administrator {
  readonly #site: Site;
  /** The machine that each address should lead to. */
  readonly #seats: readonly Machine[];
  #neighbours: readonly Machine[] = [];

  constructor(site: Site) {
    const { home } = site.plan;
    this.#site = site;
    this.#seats = home.members.map((listed) => new Machine(site, listed.name, home, listed));
    this.#resetRoutes();
  }

  /** Resolves with the time that the last repair took. */
  async run(): Promise<number> {
    const site = this.#site;
    await this.#found();
    const mistakes = [
      () => this.#mountLate(),
      () => this.#loseDisks(),
      () => this.#loseAllDisks(),
      () => wipeDirectories(site, this.#seats, EPISODE_MS),
      () => this.#returnDisks(),
      () => this.#startTwin(),
      () => this.#reuseAddresses(),
    ];
    for (let i = 1; i <= MISTAKES; i++) {
      site.hasFaults = true;
      await site.random.pick(mistakes)();
      await this.#inspect();
      if (i < MISTAKES && site.chance(0.6)) await this.#repair();
    }
    if (site.chance(0.4)) {
      await this.#repair();
      await restoreOldCopies(site, this.#seats);
    }
    if (site.chance(0.3)) {
      await this.#repair();
      await restoreBackup(site, this.#seats);
    }
    if (site.chance(0.5)) {
      await this.#repair();
      await damageFile(site, this.#seats);
    }
    const startMs = site.simulator.nowMs;
    await this.#repair();
    return site.simulator.nowMs - startMs;
  }

  async #found(): Promise<void> {
    const site = this.#site;
    for (const seat of this.#seats) seat.start();
    if (site.chance(0.6)) await this.#startTwin('twinFounder');
    await site.until(2 * EPISODE_MS, () => areAllVoters(this.#seats));
    await this.#inspect();
    if (!areAllVoters(this.#seats)) await this.#repair();
    await site.sleep(EPISODE_MS / 2);
  }

  /** Members start on bare mount points, and their volumes appear at any moment of the start. */
  async #mountLate(): Promise<void> {
    const site = this.#site;
    const seats = site.chance(0.5) ? this.#seats : [this.#anySeat()];
    const mounts = seats.map(async (seat) => {
      const volume = seat.mounted;
      this.#startEmpty(seat);
      const appear = (): void => {
        seat.onStep = undefined;
        if (seat.mounted !== volume) seat.mount(volume);
      };
      seat.onStep = () => {
        if (!site.chance(0.4)) return;
        site.count('diskAtStep', seat.name);
        appear();
      };
      await site.sleep(site.random.below(1.5 * EPISODE_MS));
      appear();
    });
    await Promise.all(mounts);
    await site.sleep(EPISODE_MS / 4);
  }

  /** Replaces disks one after the other, until perhaps no founder is left. */
  async #loseDisks(): Promise<void> {
    const site = this.#site;
    for (const seat of this.#someSeats()) {
      site.count('lostDisk', seat.name);
      seat.stop();
      seat.isExisting =
        !seat.settings.isSelfHealing &&
        site.chance(0.7) &&
        (await site.until(EPISODE_MS, () => replaceByHand(seat, this.#seats)));
      this.#startEmpty(seat);
      const isWhole = await site.until(2 * EPISODE_MS, () => areAllVoters(this.#seats));
      seat.isExisting = false;
      if (!isWhole) return;
    }
  }

  /** Beside backups, members wait until those are moved aside for a while. */
  async #loseAllDisks(): Promise<void> {
    const site = this.#site;
    const { hasBackups } = site.plan.home;
    site.count(hasBackups ? 'allDisksLostWithBackups' : 'allDisksLost');
    for (const seat of this.#seats) this.#startEmpty(seat);
    const isWhole = (): boolean => areAllVoters(this.#seats);
    if (!(await site.until(EPISODE_MS, isWhole)) && hasBackups) {
      site.count('backupsMovedAside');
      const aside = this.#seats.map((seat) => seat.backups.splice(0));
      for (const seat of this.#seats) seat.crash();
      await site.until(2 * EPISODE_MS, isWhole);
      for (const [i, seat] of this.#seats.entries()) seat.backups.unshift(...(aside[i] ?? []));
    }
    await site.sleep(EPISODE_MS);
    if (site.chance(0.3)) await this.#loseDisks();
    if (site.chance(0.7)) await this.#returnDisks();
  }

  async #returnDisks(): Promise<void> {
    const site = this.#site;
    for (const seat of site.chance(0.6) ? [this.#anySeat()] : this.#someSeats()) {
      const volume = this.#spareVolume(seat);
      if (volume === undefined) continue;
      site.count('diskReturns', seat.name);
      if (site.chance(0.5)) seat.crash();
      seat.mount(volume);
    }
    await site.sleep(EPISODE_MS / 2);
  }

  /** A second machine has a seat's settings, and each peer finds now one and now the other. */
  async #startTwin(kind = 'twin'): Promise<void> {
    const site = this.#site;
    const seat = this.#anySeat();
    const { address } = seat.listed;
    site.count(kind, seat.name);
    const twin = new Machine(site, `twin${site.machines.length}`, seat.settings, seat.listed);
    const volume = this.#spareVolume(seat);
    if (volume !== undefined && site.chance(0.5)) twin.mount(volume);
    for (const each of [seat, twin]) each.routes.set(address, each);
    twin.start();
    for (let ms = 0; ms < EPISODE_MS;) {
      for (const peer of this.#seats) {
        if (peer !== seat) peer.routes.set(address, site.random.pick([seat, twin]));
      }
      const lastsMs = site.random.pick([100, 300, 1_000, 3_000]);
      await site.sleep(lastsMs);
      ms += lastsMs;
    }
    await this.#inspect();
    twin.stop();
    // Its volume may be mounted elsewhere now.
    twin.mount();
    this.#resetRoutes();
  }

  /** The neighbour gets the addresses that both clusters list, while one member starts empty. */
  async #reuseAddresses(): Promise<void> {
    const site = this.#site;
    const { home, neighbour } = site.plan;
    const hasSameNames = neighbour.members[0]?.name === home.members[0]?.name;
    site.count(hasSameNames ? 'neighbourWithSameNames' : 'neighbourWithOtherNames');
    if (this.#neighbours.length === 0) {
      this.#neighbours = neighbour.members.map(
        (listed) => new Machine(site, `neighbour-${listed.name}`, neighbour, listed),
      );
    }
    const empty = site.random.pick(this.#seats.slice(1));
    for (const machine of this.#neighbours) {
      for (const each of this.#neighbours) machine.routes.set(each.listed.address, each);
      machine.start();
    }
    await site.until(EPISODE_MS, () => areAllVoters(this.#neighbours));
    for (const machine of this.#neighbours) {
      const { address } = machine.listed;
      if (address !== empty.listed.address) site.routes.set(address, machine);
      // The neighbour's own member with that address may be down, and so look replaceable.
      else if (site.chance(0.7)) machine.stop();
    }
    const down = this.#seats.filter((seat) => seat !== empty && site.chance(0.7));
    for (const seat of down) seat.stop();
    const volume = empty.mounted;
    this.#startEmpty(empty);
    await site.sleep(EPISODE_MS);
    for (const seat of down) seat.start();
    if (site.chance(0.5)) empty.mount(volume);
    await site.sleep(EPISODE_MS / 4);
    await this.#inspect();
    for (const machine of this.#neighbours) machine.stop();
    this.#resetRoutes();
  }

  async #inspect(): Promise<void> {
    const site = this.#site;
    const { hasFaults } = site;
    site.hasFaults = false;
    site.network.heal();
    await checkRivalsAreReported(site);
    site.hasFaults = hasFaults;
  }

  async #repair(): Promise<void> {
    const site = this.#site;
    site.hasFaults = false;
    site.network.heal();
    await repair(site, this.#seats);
  }

  #startEmpty(seat: Machine): void {
    seat.stop();
    seat.mount();
    seat.start();
  }

  /** A volume with data that the seat once had, and that no machine uses. */
  #spareVolume({ settings, listed }: Machine): Volume | undefined {
    const { volumes, machines, random } = this.#site;
    const spare = volumes.filter(
      (each) =>
        each.hasData &&
        each.settings === settings &&
        each.address === listed.address &&
        !machines.some(({ mounted, running }) => mounted === each || running?.volume === each),
    );
    return spare.length > 0 ? random.pick(spare) : undefined;
  }

  #anySeat(): Machine {
    return this.#site.random.pick(this.#seats);
  }

  #someSeats(): readonly Machine[] {
    return this.#seats.filter(() => this.#site.chance(0.7));
  }

  #resetRoutes(): void {
    for (const seat of this.#seats) {
      seat.routes.clear();
      this.#site.routes.set(seat.listed.address, seat);
    }
  }
}
