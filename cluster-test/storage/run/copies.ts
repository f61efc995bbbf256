/** Transfers, backups and restores. Writes go on between the pieces of each. */
import { existsSync } from 'node:fs';
import { assert } from '../../../base/assert';
import { RealDisk } from '../../../base/node';
import { hasCode } from '../../../base/error';
import type { SnapshotMeta } from '../../../raft';
import { planRestore, restoreState, type RestorePlan } from '../../../backup/state/restore';
import { saveReading } from '../../../backup/state/save';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import type { SnapshotReading } from '../../../store/wire';
import { expectSame } from '../check/violation';
import { Log } from '../model/log';
import { ALL } from '../model/plain';
import type { Copy, Step } from '../plan/plan';
import type { Home, Member } from '../subject/member';
import { CLUSTER_ID, peersOf } from '../subject/stack';
import { read, unlessExplained, watch, write } from './client-steps';
import type { World } from './world';

type Source = { next(bytesMax: number): Promise<Uint8Array | undefined> };

/** After so many pieces, the rest go in large ones. */
const SMALL_PIECES_MAX = 60;
const LARGE_PIECE_BYTES = 256 * 1024;

async function* piecesOf(world: World, source: Source, copy: Copy): AsyncGenerator<Uint8Array> {
  const { member } = world;
  // A stream of files takes one size throughout.
  const bytesMin = Math.min((await member.state.sizeBytes()) / SMALL_PIECES_MAX, LARGE_PIECE_BYTES);
  const bytes = Math.ceil(Math.max(copy.pieceBytes, bytesMin));
  for (let at = 0; !member.isStopped; at++) {
    member.spawn(write(world, copy.writes.slice(at, at + 1)));
    const piece = await source.next(bytes);
    if (piece === undefined) return;
    yield piece;
  }
}

export async function transfer(
  world: World,
  step: Extract<Step, { kind: 'transfer' }>,
): Promise<void> {
  world.liftFault();
  const sender = world.member;
  // A snapshot must be ahead of its receiver.
  await world.wait(write(world, [{ kind: 'leaseExpire', term: 1, leaseIds: [] }]), 'a write');
  const stale = step.isReceiverNew ? undefined : world.stale;
  const receiver = await world.wait(world.open(stale ?? world.newHome()), 'a start');
  const all = { range: ALL, revision: 0, noPuts: false, noDeletes: false, fragments: true };
  const watches = stale ? [watch(world, receiver, all)] : [];
  if (step.isReceiverTight) receiver.disk.limit(0, false);
  const files = step.asFiles ? sendFiles(world, receiver, step) : Promise.resolve(undefined);
  const filesMeta = await world.wait(files, 'the files of a transfer');
  receiver.disk.lift();
  const records = () => unlessExplained(world, sender, send(world, receiver, step, true));
  const meta = filesMeta ?? (await world.wait(records(), 'the records of a transfer'));
  if (meta === undefined) return world.close(receiver);
  if (stale)
    receiver.spawn(read(world, receiver, [{ kind: 'pages', range: ALL, revision: 0, limit: 9 }]));
  await world.wait(receiver.stack.applier.install(meta), 'an installation');
  receiver.home.keptFrom = receiver.position.revision;
  receiver.spawn(receiver.stack.applier.installed());
  await world.close(sender);
  world.stale = world.isDamaged ? undefined : sender.home;
  world.watches = watches;
  world.serve(receiver);
}

/** Undefined if the leader would fall back on the records, and has a cause to. */
async function sendFiles(
  world: World,
  receiver: Member,
  step: Extract<Step, { kind: 'transfer' }>,
): Promise<SnapshotMeta | undefined> {
  const { member: sender } = world;
  try {
    return await send(world, receiver, step, false);
  } catch (error) {
    const isExplained =
      (step.isReceiverTight && hasCode(error, 'STORE_NO_SPACE')) ||
      (world.isDamaged && hasCode(error, 'STORE_CORRUPT')) ||
      // The sender's engine may still be moving after a shortage.
      ((sender.hasLackedDescriptors || sender.disk.hasRejectedWrite) &&
        hasCode(error, 'STORE_STOPPED'));
    if (!isExplained) throw error;
    return undefined;
  }
}

async function send(
  world: World,
  to: Member,
  copy: Copy,
  asRecords: boolean,
): Promise<SnapshotMeta> {
  const snapshot = await world.member.stack.applier.snapshot(undefined, asRecords);
  try {
    const sink = await to.stack.applier.receive(snapshot.id, snapshot.meta, snapshot.header);
    try {
      for await (const piece of piecesOf(world, snapshot, copy)) await sink.write(piece);
      await sink.finish();
    } catch (error) {
      await sink.abort();
      throw error;
    }
  } finally {
    snapshot.close();
  }
  return snapshot.meta;
}

export async function backUp(world: World, step: Extract<Step, { kind: 'backup' }>): Promise<void> {
  world.liftFault();
  const { member, log } = world;
  const saving = unlessExplained(world, member, save(world, step));
  const saved = await world.wait(saving, 'a backup');
  if (saved === undefined) return;
  const position = log.positionAt(saved.index);
  expectSame('The keys of a backup', saved.plan.keys, log.model.keysAt(position.revision).size);
  if (step.bump === undefined) return;
  await world.discardAll();
  // A restored state is at index 1.
  world.log = new Log(log.model.restored(position, step.bump), 1);
  world.found = (home) => restore(world, home, saved.plan);
  await world.wait(world.rebuild(), 'a restore');
}

async function save(
  world: World,
  step: Extract<Step, { kind: 'backup' }>,
): Promise<{ readonly index: number; readonly plan: RestorePlan }> {
  const { state } = world.member;
  await state.checks.received.finish();
  const source = state.export('backup');
  const path = world.newPath();
  try {
    const { header, applied } = await source.meta();
    const head = { header, revision: applied.revision };
    await saveChecked(world, path, head, piecesOf(world, source, step));
    return {
      index: applied.index,
      plan: await planRestore(path, { bumpRevision: step.bump ?? 0 }),
    };
  } finally {
    source.close();
  }
}

/** Saves an export as a client does. Pieces that fail the client's check are a wrong result. */
async function saveChecked(
  { clock }: World,
  path: string,
  head: Pick<SnapshotReading, 'header' | 'revision'>,
  pieces: AsyncIterator<Uint8Array>,
): Promise<void> {
  let exportError: unknown;
  const next = async (): Promise<Uint8Array | undefined> => {
    try {
      const piece = await pieces.next();
      return piece.done === true ? undefined : piece.value;
    } catch (error) {
      exportError = error;
      throw error;
    }
  };
  try {
    await saveReading({ ...head, next, close: () => undefined }, path, { clock });
  } catch (error) {
    assert(!existsSync(path), 'a failed backup leaves no file');
    if (error === exportError || !hasCode(error, 'STORE_CORRUPT')) throw error;
    throw new Error('The records of a backup do not match each other', { cause: error });
  }
}

async function restore(
  { settings }: World,
  { root, tuning }: Home,
  plan: RestorePlan,
): Promise<void> {
  const disk = new RealDisk(root);
  const engines = new LevelEngineSet({ disk, root, tuning });
  const members = peersOf(settings);
  const identify = () => ({ clusterId: CLUSTER_ID, members });
  const cluster = { memberCount: members.length, identify };
  await restoreState({ engines, tuning }, plan, cluster).finally(() => engines.close());
}
