/**
 * What an administrator does to a serving store, at a bad moment. Each chore runs alone, so that
 * nothing else can explain a store that stops serving, and checks its own rules of progress.
 */
import { NEEDS_DISKS } from '../../../../testing/faults/table/disk-faults';
import type { Fault } from '../fault';
import { defragOnTightDisks } from './defrag';
import { deleteAfterStart } from './delete-after-start';
import { hangBackups } from './hung-backup';
import { joinBesideRot } from './join-beside-rot';
import { rotSingleMember } from './rot-single';

const COMMON = {
  group: 'chores',
  lastsMs: [1, 1],
  isAlone: true,
} as const satisfies Partial<Fault>;

/** The faults of the `chores` group. */
export const CHORE_FAULTS: readonly Fault[] = [
  {
    ...COMMON,
    ...NEEDS_DISKS,
    name: 'tight-defrag',
    summary: 'the replicas are defragmented on disks with little free space',
    begin: defragOnTightDisks,
  },
  {
    ...COMMON,
    name: 'delete-after-start',
    summary: 'thousands of keys are deleted right after some or all replicas have started',
    begin: deleteAfterStart,
  },
  {
    ...COMMON,
    name: 'join-beside-rot',
    needsPeers: true,
    summary: 'a new member joins while a table of a running replica is damaged',
    begin: joinBesideRot,
  },
  {
    ...COMMON,
    ...NEEDS_DISKS,
    name: 'hung-backup',
    summary: 'the backup directory of a separate single member hangs',
    begin: hangBackups,
  },
  {
    ...COMMON,
    name: 'rot-single-stopped',
    summary: 'a separate single member starts with a damaged table that it has not verified',
    begin: (scene) => rotSingleMember(scene, 'atRest'),
  },
  {
    ...COMMON,
    name: 'rot-single-running',
    summary: 'a table of a separate single member is damaged while it runs',
    begin: (scene) => rotSingleMember(scene, 'running'),
  },
];
