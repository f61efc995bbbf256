/**
 * Follows `cluster.json` while `keelson up` runs: `keelson member` writes there who belongs to the
 * cluster. A member that is new gets a process, one that is gone loses it, and what it has left is
 * kept aside under another name.
 */
import { existsSync, statSync } from 'node:fs';
import { moveSync } from '../base/files/durable';
import type { Cancel, Clock } from '../base/ports/clock';
import {
  dataPaths,
  readClusterFile,
  updateClusterFile,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { atOwnPath } from '../setup/data-dir/own-directories';

/** The cluster whose members are followed. */
export interface UpMembersOptions {
  readonly paths: DataPaths;
  readonly clock: Clock;
  readonly cluster: ClusterFile;
  /** Starts the process of a new member. */
  readonly start: (member: ClusterMember) => Promise<void>;
  /** Stops the process of a member that is gone, if it still runs. */
  readonly stop: (member: ClusterMember) => Promise<void>;
  readonly say: (line: string) => void;
}

const LOOK_EVERY_MS = 200;

/** The members of a cluster as its file has them. */
export class UpMembers {
  readonly #options: UpMembersOptions;
  #cluster: ClusterFile;
  #seen: string;
  #cancel: Cancel | undefined;
  #isStopped = false;
  /** By member name, the promise of the last start or stop that was queued. */
  readonly #turns = new Map<string, Promise<void>>();

  constructor(options: UpMembersOptions) {
    this.#options = options;
    this.#cluster = options.cluster;
    this.#seen = stampOf(options.paths.cluster);
  }

  get cluster(): ClusterFile {
    return this.#cluster;
  }

  /** Starts polling `cluster.json`. Each check costs one system call. */
  watch(): void {
    this.#cancel = this.#options.clock.after(LOOK_EVERY_MS, () => {
      this.#look();
      this.watch();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** Whether a member was ready once: from then on its data must be there (R66). */
  hasStarted(name: string): boolean {
    return this.#cluster.members.some((member) => member.name === name && member.hasStarted);
  }

  /** Remembers which members were ready once. */
  noteStarted(isReady: (name: string) => boolean): void {
    const isNew = ({ name, hasStarted }: ClusterMember): boolean => !hasStarted && isReady(name);
    if (!this.#cluster.members.some(isNew)) return;
    updateClusterFile(this.#options.paths, (cluster) => ({
      ...cluster,
      members: cluster.members.map((member) =>
        isNew(member) ? { ...member, hasStarted: true } : member,
      ),
    }));
    this.#look();
  }

  #look(): void {
    const stamp = stampOf(this.#options.paths.cluster);
    if (stamp === this.#seen) return;
    const after = this.#read();
    if (after === undefined) return;
    this.#seen = stamp;
    const before = this.#cluster;
    this.#cluster = after;
    for (const member of before.members) if (!has(after, member)) this.#gone(member);
    for (const member of after.members) if (!has(before, member)) this.#came(member);
  }

  /** Undefined while it cannot be read: it may be in the middle of a manual edit. */
  #read(): ClusterFile | undefined {
    try {
      return atOwnPath(this.#options.paths.root, (at) => readClusterFile(dataPaths(at)));
    } catch (error) {
      this.#options.say(
        `failed to reload cluster.json; keeping the current members: ${(error as Error).message}`,
      );
      this.#seen = stampOf(this.#options.paths.cluster);
      return undefined;
    }
  }

  #came(member: ClusterMember): void {
    this.#inTurn(member, async () => {
      if (!this.#isStopped && has(this.#cluster, member)) await this.#options.start(member);
    });
  }

  #gone(member: ClusterMember): void {
    const { paths, stop, say } = this.#options;
    const kept = paths.removed(member);
    this.#inTurn(member, async () => {
      await stop(member);
      atOwnPath(paths.root, (at) => {
        const from = dataPaths(at).member(member.name);
        if (existsSync(from)) moveSync(from, dataPaths(at).removed(member));
      });
      say(`${member.name} was removed from the cluster; its data is kept in ${kept}`);
    });
  }

  /** Queues a start or stop by name: a new member may reuse the name of one that is stopping. */
  #inTurn({ name }: ClusterMember, run: () => void | Promise<void>): void {
    const turn = (this.#turns.get(name) ?? Promise.resolve()).then(run).catch((error: unknown) => {
      this.#options.say(`failed to apply the membership change for ${name}: ${String(error)}`);
    });
    this.#turns.set(name, turn);
  }
}

/** A replica that heals changes its own ID, and keeps its process and its directory. */
function has({ members }: ClusterFile, { memberId, name, hasStarted }: ClusterMember): boolean {
  // One that is removed and added again has not started.
  return members.some(
    (each) => each.memberId === memberId || (each.name === name && each.hasStarted && hasStarted),
  );
}

/** Changes whenever the file is replaced. */
function stampOf(path: string): string {
  try {
    const { ino, mtimeNs, size } = statSync(path, { bigint: true });
    return `${ino} ${mtimeNs} ${size}`;
  } catch {
    // It is gone: the next look finds it again, or nothing to follow.
    return '';
  }
}
