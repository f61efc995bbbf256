/** A member's directory, which the administrator may mount anywhere, and never deletes. */
import { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import type { SimProcess, Simulator } from '../../../base/test-support/simulator';
import type { BackupChoice } from '../../../setup/settings/backup-options';
import { MemoryEngineSet } from '../../../store/engine';
import type { MemberInfo } from '../../../store/membership';
import type { ReplicaConfig } from '../../../store/replica';
import type { ClusterSettings } from './plan';

/** What `keelson etcd` takes from `member.json`. */
export type Identity = Pick<ReplicaConfig, 'clusterId' | 'memberId' | 'name' | 'address'> &
  Pick<ReplicaConfig, 'peers' | 'isJoining' | 'token' | 'walSegmentBytes'>;

/** The files of one directory, and what the checks know about it. */
export class Volume {
  readonly name: string;
  /** The cluster and the member that it was made for. */
  readonly settings: ClusterSettings;
  readonly address: string;
  readonly disk: SimDisk;
  engines: MemoryEngineSet;
  identity: Identity | undefined;
  /** Whether it has `wal/` or `state/`. */
  hasData = false;
  /** The member was removed, or has stopped for a damaged file and is to be replaced. */
  isDismissed = false;
  damagedFile: string | undefined;
  /** Stands for `keelson-settings.json`. */
  backupChoice: BackupChoice = {};
  /** How often a process has begun to take backups of it. */
  backupStarts = 0;
  lockedBy: SimProcess | undefined;

  /** The volumes whose members have exchanged Raft messages, even indirectly, share this set. */
  founding: Set<Volume> = new Set([this]);
  /** The highest index that it was seen to apply, and its members then. */
  appliedIndex = 0;
  members: readonly MemberInfo[] = [];
  /** The writes that its member has acknowledged. */
  readonly acknowledged: string[] = [];
  /** The keys that were read from it. None is ever deleted. */
  readonly keys = new Set<string>();
  /** The keys that its restore may have copied from another founding. */
  inherited: ReadonlySet<string> | undefined;
  /** The highest revision that a client had seen before its restore. */
  seenBeforeRestore: number | undefined;
  /** Whether a process has started on it while the machine had no backup with keys. */
  hasStartedWithoutBackups = false;

  constructor(simulator: Simulator, name: string, settings: ClusterSettings, address: string) {
    this.name = name;
    this.settings = settings;
    this.address = address;
    this.disk = new SimDisk(simulator, this.name);
    this.engines = new MemoryEngineSet({ location: this.name });
  }

  /** Copies it while no process runs on it. Returns how to put the copy back, in its place. */
  copy(): () => void {
    const { engines, appliedIndex, members } = this;
    const files = this.disk.snapshot();
    const keys = new Set(this.keys);
    const acknowledged = this.acknowledged.length;
    const copy = engines.killed();
    this.engines = engines.killed();
    return () => {
      this.disk.restore(files);
      Object.assign(this, { engines: copy, appliedIndex, members });
      for (const key of this.keys) if (!keys.has(key)) this.keys.delete(key);
      this.acknowledged.length = acknowledged;
    };
  }

  /** Deletes a file while no process runs on it. */
  remove(path: string): void {
    const files = this.disk.snapshot();
    if (files.delete(path)) this.disk.restore(files);
  }

  /** Whether its founding has committed anything. */
  get isEstablished(): boolean {
    return [...this.founding].some(({ appliedIndex }) => appliedIndex > 0);
  }

  /** The members of its founding, according to the volume that is furthest ahead. */
  get currentMembers(): readonly MemberInfo[] {
    return [...this.founding].reduce((a, b) => (b.appliedIndex > a.appliedIndex ? b : a)).members;
  }
}
