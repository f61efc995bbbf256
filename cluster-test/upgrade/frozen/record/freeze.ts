/** Has a release write its directories, and records what that release itself reads from them. */
import { deepStrictEqual } from 'node:assert';
import { cpSync, lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { assert } from '../../../../base/assert';
import { releaseFolder, type Release } from '../../release';
import { pack } from '../archive';
import type { Form, Run } from '../forms/form';
import type { Listing } from '../listing';
import { BULK_PREFIX, LAST_KEY, needsState } from '../writes';
import { hasUnfinishedDelete } from './unfinished-delete';

/** Directories store their own path, so it says nothing about this machine. */
const WORK = join(tmpdir(), 'keelson-frozen');
/** A range delete reaches LevelDB after the overlay's 100 ms, and the stored index after 1 s. */
const KILL_DELAYS_MS = [300, 200, 500, 150, 700];

/** Writes the archive of a release's form, with a folder for each ending. */
export async function freeze(release: Release, form: Form): Promise<void> {
  const build = releaseFolder(release);
  const frozen = join(WORK, 'archive');
  rmSync(WORK, { recursive: true, force: true });
  for (const ending of form.endings) {
    const base = { release, build, ending, folder: join(WORK, ending) };
    let isRecorded = false;
    for (const killDelayMs of KILL_DELAYS_MS) {
      isRecorded ||= await tryRun(form, { ...base, killDelayMs }, join(frozen, ending));
    }
    assert(isRecorded, 'some run leaves what the ending needs');
  }
  await pack(frozen, `${release}-${form.name}`);
  rmSync(WORK, { recursive: true });
}

/** Copies what a run left, but for logs, kubectl's cache and sockets. */
function copyData(from: string, to: string): void {
  const filter = (path: string): boolean =>
    !['logs', 'kubectl-cache'].includes(basename(path)) && !lstatSync(path).isSocket();
  cpSync(from, to, { recursive: true, filter });
}

function hasWholeLog(folder: string): boolean {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return files.some((file) => /^0+1-0+1\.wal$/.test(basename(file)));
}

/** Resolves with false if the run has not left what its ending needs. */
async function tryRun(form: Form, run: Run, target: string): Promise<boolean> {
  for (const folder of [run.folder, target]) rmSync(folder, { recursive: true, force: true });
  mkdirSync(run.folder, { recursive: true });
  await form.write(run);
  if (run.ending === 'killed-in-delete' && !(await hasUnfinishedDelete(run))) return false;
  if (form.name !== 'raft' && needsState(run.ending) && hasWholeLog(run.folder)) return false;
  copyData(run.folder, target);

  const [listing, ...others] = await form.list(run);
  for (const other of others) deepStrictEqual(other, listing);
  const { keys } = listing as Partial<Listing>;
  if (keys?.some((line) => line.includes(BULK_PREFIX))) return false;
  if (keys !== undefined && run.ending !== 'stopped') {
    const hasLast = keys.some((line) => line.includes(LAST_KEY));
    assert(hasLast, 'the release has kept its last write');
  }
  writeFileSync(join(target, 'listing.json'), JSON.stringify(listing, undefined, 1));
  return true;
}
