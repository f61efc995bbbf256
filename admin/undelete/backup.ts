/** Reads a scope's past from a backup. */
import { compareBytes, equalBytes, keyAfter } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import type { KeyRange, KeyValue } from '../../store';
import type { StoredVersion } from '../../store/version-size';
import type { BackupVersions } from '../../backup/read/backup-versions';
import { isInScope, type Scope } from './kubernetes';
import type { Change, Past, Span, Stored } from './past';

/** The revisions that a backup has. */
export function spanOf({ compactRevision, revision }: BackupVersions): Span {
  return { from: Math.min(Math.max(compactRevision, 1), revision), to: revision };
}

/** Some versions of one key, newest first. They tell its state from revision `from` to `to`. */
interface Segment extends Span {
  readonly versions: readonly StoredVersion[];
}

/** A key that is often updated may have more history than fits in memory. */
const SEGMENT_VERSIONS = 10_000;
const SEGMENT_BYTES = 16 * 1024 * 1024;

/** The keys and the history of one scope in a backup. Each call reads the file again. */
export class BackupPast implements Past {
  readonly scope: Scope;
  readonly #backup: BackupVersions;

  constructor(backup: BackupVersions, scope: Scope) {
    this.#backup = backup;
    this.scope = scope;
  }

  async *changes({ from, to }: Span, kinds: 'all' | 'deletes'): AsyncGenerator<Change> {
    this.#check(from, to);
    const isWanted = (revision: number): boolean => from <= revision && revision <= to;
    for await (const segment of this.#segments()) {
      const { versions } = segment;
      for (const [i, { keyValue, supersededMain: end = Infinity }] of versions.entries()) {
        if (!isInScope(this.scope, keyValue)) continue;
        const stored = { keyValue, at: this.#readerOf(keyValue.key, segment) };
        const revision = keyValue.modRevision;
        if (kinds === 'all' && isWanted(revision)) yield { kind: 'put', revision, ...stored };
        const isDeleted = (versions[i - 1]?.keyValue.modRevision ?? segment.to + 1) !== end;
        if (isDeleted && isWanted(end)) yield { kind: 'delete', revision: end, ...stored };
      }
    }
  }

  async *keysAt(revision: number): AsyncGenerator<Stored> {
    this.#check(revision, revision);
    for await (const segment of this.#segments()) {
      const keyValue = versionAt(segment, revision);
      if (keyValue === undefined || !isInScope(this.scope, keyValue)) continue;
      yield { keyValue, at: this.#readerOf(keyValue.key, segment) };
    }
  }

  /** Reads the file again for a revision outside the segment that it has. */
  #readerOf(key: Uint8Array, segment: Segment): Stored['at'] {
    return async (revision) => {
      if (revision < segment.from || revision > segment.to) {
        for await (segment of this.#segments({ start: key, end: keyAfter(key) })) {
          if (segment.from <= revision) break;
        }
      }
      return versionAt(segment, revision);
    };
  }

  #check(from: number, to: number): void {
    const kept = spanOf(this.#backup);
    if (from >= kept.from && to <= kept.to) return;
    throw new CommandError(`The backup has only the revisions ${kept.from} to ${kept.to}.`);
  }

  /** Merges the backup's two parts into each key's segments, newest first. */
  async *#segments(range = this.scope.range): AsyncGenerator<Segment> {
    const current = this.#versions('current', range);
    const history = this.#versions('history', range);
    try {
      let now = (await current.next()).value;
      let old = (await history.next()).value;
      let versions: StoredVersion[] = [];
      let bytes = 0;
      let to = Infinity;
      for (;;) {
        const isOld = old && (!now || compareBytes(old.keyValue.key, now.keyValue.key) < 0);
        const next = isOld ? old : now;
        const open = versions.at(-1)?.keyValue;
        const goesOn = open && next && equalBytes(open.key, next.keyValue.key);
        if (open && (!goesOn || versions.length >= SEGMENT_VERSIONS || bytes >= SEGMENT_BYTES)) {
          yield { versions, from: goesOn ? open.modRevision : 0, to };
          to = goesOn ? open.modRevision - 1 : Infinity;
          versions = [];
          bytes = 0;
        }
        if (next === undefined) return;
        versions.push(next);
        bytes += next.keyValue.value.length;
        if (isOld) old = (await history.next()).value;
        else now = (await current.next()).value;
      }
    } finally {
      await Promise.all([current.return(undefined), history.return(undefined)]);
    }
  }

  async *#versions(
    part: 'current' | 'history',
    range: KeyRange,
  ): AsyncGenerator<StoredVersion, undefined> {
    for await (const chunk of this.#backup.versions(part, range)) yield* chunk;
  }
}

function versionAt({ versions }: Segment, revision: number): KeyValue | undefined {
  const found = versions.find(({ keyValue }) => keyValue.modRevision <= revision);
  return revision < (found?.supersededMain ?? Infinity) ? found?.keyValue : undefined;
}
