/**
 * `keelson verify`: reads all that members which do not run have stored, and says what is wrong and
 * what to do. It repairs nothing: a start does that, or the commands that it names.
 */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { hasCode } from '../../../base/error';
import { installNativeCrc32, RealDisk } from '../../../base/node';
import { inspectLog, type LogReport } from '../../../raft';
import { LevelHome } from '../../../store/engine/level-home';
import { isStoreError } from '../../../store/errors';
import { META_KEYS } from '../../../store/mvcc';
import { SnapshotCheck, StateStore } from '../../../store/state';
import { dataPaths, readClusterFile } from '../../../runtime/data-dir/data-directory';
import { CommandError } from '../../../base/failure';
import { lockMemberDirectory, requireMemberFile } from '../../../runtime/data-dir/member-file';

const LOG_REMEDY =
  'its votes cannot be trusted. Replace it: keelson member remove, then keelson member add; the ' +
  'only member of a cluster goes on with what is left by keelson wal repair --accept-loss';
const STATE_REMEDY =
  'start it, and it takes a new state from the others; the only member of a cluster begins anew ' +
  'with its last snapshot (keelson snapshot restore)';

/** Checks one member's directory, or all of a cluster's; the exit code is 1 if any is not sound. */
export async function runVerify(directory: string): Promise<void> {
  installNativeCrc32();
  const paths = dataPaths(directory);
  const cluster = readClusterFile(paths);
  const roots = cluster?.members.map(({ name }) => paths.member(name)) ?? [paths.root];
  for (const root of roots) {
    const name = basename(root);
    try {
      process.stdout.write(`${name}: sound, ${await verifyMember(root)}\n`);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      process.stdout.write(`${name}: ${error.message}\n`);
      process.exitCode = 1;
    }
  }
}

/** Says what a sound member holds; fails with what is wrong, and what to do. */
async function verifyMember(root: string): Promise<string> {
  const { clusterId } = requireMemberFile(root);
  const disk = new RealDisk(root);
  const lock = await lockMemberDirectory(disk, root, 'verify');
  try {
    const log = await inspectLog(disk, 'wal');
    if (log.damage !== undefined) {
      const { name, at, what } = log.damage;
      throw new CommandError(`DAMAGED LOG, ${name}, byte ${at}: ${what}; ${LOG_REMEDY}.`);
    }
    const state = await verifyState(disk, root, clusterId);
    checkBothFit(log, state);
    return `revision ${state.revision}, ${state.keys} keys, log to entry ${log.log.lastIndex()}`;
  } finally {
    await lock.release();
    await disk.close();
  }
}

interface SoundState {
  readonly index: number;
  /** Of the snapshot that it was installed from, if it was. */
  readonly installedIndex: number;
  readonly revision: number;
  readonly keys: number;
}

async function verifyState(disk: RealDisk, root: string, clusterId: string): Promise<SoundState> {
  const directory = join(root, 'state');
  // Opening would make a new one.
  if (!existsSync(directory) || !readdirSync(directory).some((name) => /^\d+$/.test(name))) {
    throw damagedState('it is gone');
  }
  const home = new LevelHome({ disk, root });
  try {
    const engine = await home.open();
    if (engine.getSync(META_KEYS.applied) === undefined) throw damagedState('it is empty');
    const store = await StateStore.open({ engine, clusterId });
    const { keys } = await readAll(store);
    const installedIndex = store.installedSnapshot()?.index ?? 0;
    return { index: store.applied().index, installedIndex, revision: store.revision(), keys };
  } catch (error) {
    if (!isStoreError(error) || !hasCode(error, 'STORE_CORRUPT')) throw error;
    const { what } = error.details;
    throw damagedState(typeof what === 'string' ? what : error.message);
  } finally {
    await home.close();
  }
}

/** As a snapshot would be taken and received: every record, and all of them together. */
async function readAll(store: StateStore): Promise<SnapshotCheck> {
  const source = store.export();
  const check = new SnapshotCheck(source.header);
  for (;;) {
    const piece = await source.next(1024 * 1024);
    if (piece === undefined) break;
    check.look(piece);
  }
  check.finish();
  source.close();
  return check;
}

function checkBothFit(
  { log }: LogReport,
  { index: appliedIndex, installedIndex }: SoundState,
): void {
  // A snapshot may be ahead of the log: a crash came before its mark there, and a start adds that.
  if (appliedIndex > log.lastIndex() && appliedIndex > installedIndex) {
    throw new CommandError(
      `DAMAGED LOG: it ends at entry ${log.lastIndex()}, and ${appliedIndex} are applied; ` +
        `${LOG_REMEDY}.`,
    );
  }
  if (appliedIndex >= log.firstIndex() - 1) return;
  throw damagedState(`it ends at entry ${appliedIndex}, the log begins at ${log.firstIndex()}`);
}

function damagedState(what: string): CommandError {
  return new CommandError(`DAMAGED STATE: ${what}; ${STATE_REMEDY}.`);
}
