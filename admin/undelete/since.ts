/**
 * `--since`: each key that was deleted from a revision on, with its last value. It reads the store's
 * history, and then backups from the newest on, until it has reached that revision.
 *
 *   from ──────┤ older backup ├── hole ──┤ newer backup ├┤ the store's history ├── now
 *
 * The first source that has a key's deletion has its last value. A hole leaves the keys that the
 * next backup ends with, and that are gone. What else happened in it cannot be known.
 */
import { bytesId } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import type { BackupVersions } from '../../backup/read/backup-versions';
import { BackupPast, spanOf } from './backup';
import { listBackups, type Head, type OpenBackup } from '../../backup/read/ordered-backups';
import type { Termination } from './deletions';
import { kinshipOf, type Kinship, type Relative } from './kinship';
import { isTerminating, type Scope } from './kubernetes';
import type { LeaseObstacle } from './leases';
import { compactedError, refuseEncrypted, type Source } from './selection';
import { survey, type Survey } from './survey';
import type { Moment } from './times';
import { intactVersion, versionsDeletedSince, type Version } from './versions';

/** The first revision that is meant. For a `moment`, it is the latest that is sure to be enough. */
export interface Start {
  readonly revision: number;
  readonly moment?: Moment | undefined;
}

/** The backups that the user has named. */
export interface Backups extends Pick<Relative, 'pastKv' | 'found'> {
  readonly path: string;
  readonly open: OpenBackup;
  readonly scope: Scope;
  readonly obstacleOf: LeaseObstacle;
  /** The running store's. */
  readonly clusterId: string;
}

/** An empty store has revision 1, so no key was deleted before this one. */
const FIRST_CHANGE = 2;

/** One search. Its fields are final once {@link versions} has ended. */
export class SinceSearch {
  /** The first revision whose deletions it selects. */
  from: number;
  /** The backups that it has read. */
  readonly files: string[] = [];
  /** Why the backups may be the wrong ones, so that `--yes` must not write. */
  readonly doubts: string[] = [];
  /** Why keys may be lacking, or may have had later values. */
  readonly gaps: string[] = [];
  readonly warnings: string[] = [];
  readonly #store: Source;
  readonly #moment: Moment | undefined;
  /** Every deletion from this revision on has been read. */
  #readFrom: number;

  constructor(store: Source, { revision, moment }: Start) {
    const { found } = store;
    if (moment === undefined && revision > found.to) {
      throw new CommandError(`Revision ${revision} is in the future: the last is ${found.to}.`);
    }
    this.from = withWholeTermination(found, revision);
    this.#store = store;
    this.#moment = moment;
    this.#readFrom = found.from;
  }

  /** Without backups, it throws if the store's history does not reach back far enough. */
  versions(backups: Backups | undefined): AsyncIterable<Version> {
    const { past, found } = this.#store;
    if (this.#hasReached) return versionsDeletedSince(past, found, this.from);
    if (backups !== undefined) return this.#firstOfEach(this.#fromAll(backups));
    const isWhole = withWholeTermination(found, found.from) === found.from;
    const advice =
      isWhole && found.deletions.length > 0
        ? `For the keys that were deleted from then on, pass --since ${found.from}. For earlier ones,`
        : 'For a deletion that began before that,';
    throw compactedError(this.#store, `${advice} add a --backup.`);
  }

  get #hasReached(): boolean {
    return this.#readFrom <= Math.max(this.from, FIRST_CHANGE);
  }

  /** A version from within a termination waits, since an older source may have the intact one. */
  async *#firstOfEach(versions: AsyncIterable<Version>): AsyncGenerator<Version> {
    const taken = new Set<string>();
    const waiting = new Map<string, Version>();
    for await (const version of versions) {
      const id = bytesId(version.key);
      if (taken.has(id)) continue;
      if (version.isLate || version.newer || isTerminating(this.#store.past.scope, version)) {
        if (version.newer || !waiting.has(id)) waiting.set(id, version);
      } else {
        taken.add(id);
        waiting.delete(id);
        yield version;
      }
    }
    yield* waiting.values();
  }

  async *#fromAll(backups: Backups): AsyncGenerator<Version> {
    const { past, found } = this.#store;
    const { files, doubts } = await listBackups(backups.path, backups.open, found.to);
    this.doubts.push(...doubts);
    const isOlder = ({ timeMs, clusterId }: Head): boolean =>
      timeMs < (this.#moment?.timeMs ?? 0) && !isForeign(clusterId, backups);
    const older = files.find(isOlder);
    if (older !== undefined) await this.#startAfter(older, backups);
    yield* versionsDeletedSince(past, found, Math.max(this.from, found.from));
    for (const { path } of files) {
      if (this.#hasReached) return;
      yield* whileOpen(backups, path, (backup) => this.#fromBackup(path, backup, backups));
    }
    if (this.#hasReached) return;
    this.gaps.push(`No history or backup has the deletions before revision ${this.#readFrom}.`);
  }

  /** Skips the revisions of a backup from before the moment, if it is known to be of this store. */
  async #startAfter({ path, revision, clusterId }: Head, backups: Backups): Promise<void> {
    const from = withWholeTermination(this.#store.found, revision + 1);
    if (from <= this.from) return;
    const kinship = await backups.open(path, (backup) => refuseForeign(path, backup, backups));
    if (kinship === 'own' || clusterId !== NO_ID) this.from = from;
  }

  async *#fromBackup(
    path: string,
    backup: BackupVersions,
    backups: Backups,
  ): AsyncGenerator<Version> {
    const { from } = spanOf(backup);
    const to = Math.min(backup.revision, this.#readFrom - 1);
    if (from > to) return;
    await refuseForeign(path, backup, backups);
    this.#noteBackup(path, backup);
    const past = new BackupPast(backup, backups.scope);
    const found = await survey(past, { from, to }, backups.obstacleOf);
    const begun = withWholeTermination(found, Math.min(this.from, to));
    if (begun < to) this.from = Math.min(this.from, begun);
    for await (const stored of past.keysAt(to)) {
      const { key, createRevision } = stored.keyValue;
      if (this.#store.found.present.get(bytesId(key)) === createRevision) continue;
      yield { ...(await intactVersion(past.scope, found, stored, to)), aliveAt: to };
    }
    yield* versionsDeletedSince(past, found, Math.max(this.from, from));
    // etcd drops the values that its compact revision has deleted.
    this.#readFrom = from + 1;
  }

  #noteBackup(path: string, backup: BackupVersions): void {
    this.files.push(path);
    this.warnings.push(...backup.warnings);
    // One revision cannot both write a key and delete it, so such a hole hides nothing.
    if (backup.revision + 1 < this.#readFrom - 1) {
      this.gaps.push(
        `No history or backup has the revisions ${backup.revision + 1}-${this.#readFrom - 1}. ` +
          'Keys that were created in them are lacking, and changed keys have older values.',
      );
    }
  }
}

/** Throws for a backup whose revisions are not the store's. */
async function refuseForeign(
  path: string,
  backup: BackupVersions,
  backups: Backups,
): Promise<Kinship> {
  const isOther = isForeign(backup.clusterId, backups);
  const store = { ...backups, range: backups.scope.range };
  const kinship = isOther ? 'foreign' : await kinshipOf(backup, store);
  if (kinship !== 'foreign') return kinship;
  throw new CommandError(
    `${path} ${isOther ? 'has another cluster ID' : "does not fit the store's history"}: it is ` +
      "another cluster's backup, or from before a restore or a new start. Nothing was changed. " +
      "Pass only this store's backups, or name that file as --backup without --since.",
  );
}

/** A backup in etcd's format names no cluster. */
function isForeign(clusterId: string, backups: Backups): boolean {
  return clusterId !== NO_ID && clusterId !== backups.clusterId;
}

/** A namespace or a CRD returns whole, even if `from` is within its termination. */
function withWholeTermination(found: Survey, from: number): number {
  const touched = found.terminations.filter(({ to }) => to >= from);
  refuseEncrypted(touched);
  const startOf = (each: Termination): number => (each.isCutOff ? found.from - 1 : each.from);
  return Math.max(1, Math.min(from, ...touched.map(startOf)));
}

/** Keeps a backup open for as long as the consumer takes its versions. */
async function* whileOpen(
  { open }: Pick<Backups, 'open'>,
  path: string,
  read: (backup: BackupVersions) => AsyncIterable<Version>,
): AsyncGenerator<Version> {
  const opened = Promise.withResolvers<BackupVersions>();
  const done: PromiseWithResolvers<void> = Promise.withResolvers();
  const closed = open(path, (backup) => {
    opened.resolve(backup);
    return done.promise;
  });
  closed.catch(opened.reject);
  try {
    yield* read(await opened.promise);
  } finally {
    done.resolve();
    await closed;
  }
}
