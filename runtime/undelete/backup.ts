/** Reads a scope's past from a backup. */
import { compareBytes, equalBytes } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import type { StoredVersion } from '../../store/version-size';
import type { BackupVersions } from '../admin/backup-versions';
import { isInScope, type Scope } from './kubernetes';
import type { Change, Past, Span, Stored } from './past';

/** The revisions that a backup has. */
export function spanOf({ compactRevision, revision }: BackupVersions): Span {
  return { from: Math.min(Math.max(compactRevision, 1), revision), to: revision };
}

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
    for await (const versions of this.#byKey()) {
      for (const [i, { keyValue, supersededMain: end = Infinity }] of versions.entries()) {
        if (!isInScope(this.scope, keyValue)) continue;
        const stored = { keyValue, at: readerOf(versions) };
        const revision = keyValue.modRevision;
        if (kinds === 'all' && isWanted(revision)) yield { kind: 'put', revision, ...stored };
        const isDeleted = versions[i - 1]?.keyValue.modRevision !== end;
        if (isDeleted && isWanted(end)) yield { kind: 'delete', revision: end, ...stored };
      }
    }
  }

  async *keysAt(revision: number): AsyncGenerator<Stored> {
    this.#check(revision, revision);
    for await (const versions of this.#byKey()) {
      const at = readerOf(versions);
      const keyValue = await at(revision);
      if (keyValue !== undefined && isInScope(this.scope, keyValue)) yield { keyValue, at };
    }
  }

  #check(from: number, to: number): void {
    const kept = spanOf(this.#backup);
    if (from >= kept.from && to <= kept.to) return;
    throw new CommandError(`The backup has only the revisions ${kept.from} to ${kept.to}.`);
  }

  /** Merges the backup's two parts into each key's versions, newest first. */
  async *#byKey(): AsyncGenerator<readonly StoredVersion[]> {
    const current = this.#versions('current');
    const history = this.#versions('history');
    try {
      let now = (await current.next()).value;
      let old = (await history.next()).value;
      let versions: StoredVersion[] = [];
      for (;;) {
        const isOld = old && (!now || compareBytes(old.keyValue.key, now.keyValue.key) < 0);
        const next = isOld ? old : now;
        const open = versions[0]?.keyValue.key;
        if (open && !(next && equalBytes(open, next.keyValue.key))) {
          yield versions;
          versions = [];
        }
        if (next === undefined) return;
        versions.push(next);
        if (isOld) old = (await history.next()).value;
        else now = (await current.next()).value;
      }
    } finally {
      await Promise.all([current.return(undefined), history.return(undefined)]);
    }
  }

  async *#versions(part: 'current' | 'history'): AsyncGenerator<StoredVersion, undefined> {
    for await (const chunk of this.#backup.versions(part, this.scope.range)) yield* chunk;
  }
}

function readerOf(versions: readonly StoredVersion[]): Stored['at'] {
  return (revision) => {
    const found = versions.find(({ keyValue }) => keyValue.modRevision <= revision);
    const isVisible = revision < (found?.supersededMain ?? Infinity);
    return Promise.resolve(isVisible ? found?.keyValue : undefined);
  };
}
