/**
 * Steers a trial into each phase, and cuts the power there. A trap in the disk ends the process at
 * a random file operation of the phase. A cut counts for its phase only if the trap has sprung, so
 * the counts rest on what the process did to its files, and not on timing or its own reports.
 *
 * Each scene but the first begins with a serving cluster. The caller recovers it afterwards.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Trap } from '../../../testing/faults/disk/control-file';
import type { Load } from './load';
import type { Machine } from './machine';
import { keelson, type Subject } from './subjects';
import { CHECKED, type Phase, type Trial } from './trial';

/** A way to reach a phase. */
export interface Scene {
  readonly name: Phase;
  readonly suits?: (subject: Subject, members: number) => boolean;
  readonly play: (trial: Trial, load: Load) => Promise<void>;
}

/** How long a trap may take to spring. */
const TRAP_MS = 4_000;
/** How long a trap may take to spring if many megabytes must be written first. */
const SLOW_TRAP_MS = 20_000;
/** How long a trap in a start may take to spring, from the moment at which the member is ready. */
const START_TRAP_MS = 200;
const SLOW_SYNC_MS = 50;
/** Traps in the start of a store: anywhere, in LevelDB's recovery, and at its new manifest. */
const RECOVERY_TRAPS = [
  ['*', 30],
  ['*/state/*', 30],
  ['*/state/*', 30],
  ['write*/MANIFEST*', 12],
] as const;
/** A member that has crashed in five starts suspects its state (S7). */
const REPEATED_STARTS = 6;
/** 48 × 125 keys are three times the most that the store deletes one by one. */
const LARGE = { batches: 48, count: 125, value: 'v'.repeat(100) };
/** A store has released its log after 36 MiB, and the Raft library after 50 entries. */
const OUTRUN_STEPS = 72;

/** One machine or all. */
function drawVictims({ machines, random }: Trial): readonly Machine[] {
  return random.below(2) === 0 ? [random.pick(machines)] : machines;
}

function isSprung({ disk }: Machine): boolean {
  return disk.control.isSprung;
}

/** Sets traps within `span` operations from the first that matches `from`. */
function arm(trial: Trial, victims: readonly Machine[], from: Trap['from'], span: number): void {
  for (const { disk } of victims) disk.control.arm({ from, after: trial.random.below(span) });
}

/** Cuts all victims as soon as one trap springs. */
async function cutAtTrap(
  trial: Trial,
  victims: readonly Machine[],
  phase: Phase,
  timeoutMs = TRAP_MS,
): Promise<void> {
  const isHit = await trial.within(timeoutMs, () => victims.some(isSprung));
  await trial.cut(victims, isHit ? phase : 'other');
}

/** Starts the victims, each up to its own trap. `span` is for one member. */
async function startIntoTrap(
  trial: Trial,
  victims: readonly Machine[],
  from: string,
  span: number,
  { isFirst = false } = {},
): Promise<void> {
  arm(trial, victims, from, span * trial.membersPerMachine);
  trial.start();
  const isOver = (): boolean => victims.every((each) => isSprung(each) || trial.isReady(each));
  // Founders wait for one that its trap has ended (S68).
  await trial.until('a start', () => isOver() || (isFirst && victims.some(isSprung)));
  await trial.within(START_TRAP_MS, isOver);
}

function cutUnderLoad(
  trial: Trial,
  load: Load,
  victims: readonly Machine[],
  phase: Phase,
): Promise<void> {
  return load.during(load.mixed, async () => {
    await load.reach(trial.random.pick([1, 20, 100, 200]));
    // Slow syncs widen the window in which a premature acknowledgement would be lost.
    const delayMs = trial.random.pick([0, SLOW_SYNC_MS]);
    for (const { disk } of victims) disk.control.trouble({ delayMs, isFailing: false });
    const isSole = trial.subject.isStore && trial.machines.length * trial.membersPerMachine === 1;
    if (isSole && trial.random.below(2) === 0) arm(trial, victims, 'write*/synced-end*', 3);
    else arm(trial, victims, '*', 20);
    await cutAtTrap(trial, victims, phase);
    for (const { disk } of victims) disk.control.trouble({ delayMs: 0, isFailing: false });
  });
}

/** Interrupts the first start. After a mere SIGKILL, the next one finds unsynced names. */
async function firstStart(trial: Trial): Promise<void> {
  const { machines, random, subject } = trial;
  const span = subject.isStore ? 60 : 30;
  if (random.below(3) === 0) {
    await startIntoTrap(trial, machines, '*', span, { isFirst: true });
    await trial.kill(machines);
  }
  await startIntoTrap(trial, machines, random.pick(['*', 'mkdir*/wal*']), span, { isFirst: true });
  await cutAtTrap(trial, machines, 'first-start', START_TRAP_MS);
}

/** A restarted process reads what its predecessor never synced, and must not rely on it. */
async function restart(trial: Trial, load: Load): Promise<void> {
  const victims = drawVictims(trial);
  await load.during(load.mixed, async () => {
    await load.reach(50);
    arm(trial, victims, 'sync*', 1);
    await trial.within(TRAP_MS, () => victims.some(isSprung));
    await trial.kill(victims);
  });
  await trial.recover();
  if (trial.random.below(2) === 0) await trial.cut(victims, 'restart');
  else await cutUnderLoad(trial, load, victims, 'restart');
}

async function recovery(trial: Trial, load: Load): Promise<void> {
  const { random, subject } = trial;
  const victims = drawVictims(trial);
  await cutUnderLoad(trial, load, victims, 'load');
  for (let left = random.pick([1, 2, REPEATED_STARTS]); left > 0; left--) {
    const [from, span] = subject.isStore ? random.pick(RECOVERY_TRAPS) : ['*', 8];
    await startIntoTrap(trial, victims, from, span);
    await cutAtTrap(trial, victims, 'recovery', START_TRAP_MS);
  }
  const first = random.pick(victims);
  trial.start([first]);
  await trial.until('a start before the other victims', () => trial.isReady(first));
}

/** The state becomes durable: by a sync of LevelDB's log, a new table, or a snapshot file. */
async function flush(trial: Trial, load: Load): Promise<void> {
  const victims = drawVictims(trial);
  const { isStore } = trial.subject;
  const steps = ['sync*/state/*.log*', 'create*/state/*.log*', 'sync*/state/*.ldb*'];
  arm(trial, victims, isStore ? trial.random.pick(steps) : 'create*snapshot*', 8);
  await load.during(isStore ? load.heavy : load.mixed, () =>
    cutAtTrap(trial, victims, 'flush', SLOW_TRAP_MS),
  );
}

/** Cuts the cleanup after a large delete and a compaction: storing the index, and the removal. */
async function sweep(trial: Trial, load: Load): Promise<void> {
  await trial.kill(trial.machines);
  trial.retainsHistory = false;
  await trial.recover();
  const victims = drawVictims(trial);
  const { batches, count, value } = LARGE;
  const prefix = `${CHECKED}large/`;
  await load.run(
    (requests, id) => load.put(requests, { prefix: `${prefix}${id}/`, count, value }),
    batches,
  );
  const connections = victims.flatMap((each) => trial.connectionsTo(each));
  const requests = trial.random.pick(connections);
  const compact = async (): Promise<Phase> => {
    await load.delete(requests, prefix);
    const revision = await requests.put({ prefix: '/ballast/', count: 1, value });
    // A victim that still applied these writes would spring its trap before the cleanup.
    await Promise.all(connections.map((each) => each.list('/empty/')));
    await requests.compact(revision);
    return 'sweep';
  };
  // An election may leave an outcome unknown, which the ledger allows for.
  const phase = await compact().catch((): Phase => 'other');
  arm(trial, victims, 'write*/state/*', 6);
  await cutAtTrap(trial, victims, phase);
}

/** Cuts a lagging member while it receives a snapshot, and again while it switches to it. */
async function install(trial: Trial, load: Load): Promise<void> {
  const { machines, random, subject } = trial;
  const lagging = random.pick(machines);
  await cutUnderLoad(trial, load, [lagging], 'load');
  await load.run(
    subject.isStore ? load.heavy : load.mixed,
    subject.isStore ? OUTRUN_STEPS : 2 * OUTRUN_STEPS,
  );
  const traps = subject.isStore
    ? { 'mkdir*/state/*': 100, 'create*/CURRENT-STATE*': 20 }
    : { 'create*snapshot*': 3, 'rename*snapshot*': 8 };
  for (const [from, span] of Object.entries(traps)) {
    await startIntoTrap(trial, [lagging], from, span);
    await cutAtTrap(trial, random.pick([[lagging], machines]), 'install', SLOW_TRAP_MS);
  }
}

/** The state is large enough to be sent as files (S74). Cuts their sender, then the receiver. */
async function files(trial: Trial, load: Load): Promise<void> {
  const { machines, random } = trial;
  const lagging = random.pick(machines);
  await cutUnderLoad(trial, load, [lagging], 'load');
  await load.run(load.dense, OUTRUN_STEPS);
  const others = machines.filter((each) => each !== lagging);
  arm(trial, others, 'link*/state/*', 12);
  trial.start();
  await cutAtTrap(trial, machines, 'files', SLOW_TRAP_MS);
  const traps = { 'mkdir*/state/*': 120, 'create*/CURRENT-STATE*': 20 };
  for (const [from, span] of Object.entries(traps)) {
    await startIntoTrap(trial, [lagging], from, span);
    await cutAtTrap(trial, random.pick([[lagging], machines]), 'install', SLOW_TRAP_MS);
  }
}

/** Cuts after a backup, during its restore and after that. The cluster then runs on the result. */
async function restore(trial: Trial, load: Load): Promise<void> {
  const { machines, random, subject } = trial;
  const archive = trial.spareMachine('archive');
  const file = join(archive.root, 'backup');
  const command = (action: 'save' | 'restore', machine: Machine): readonly string[] => {
    const place = trial.placeOf(machine);
    return keelson(
      place,
      'snapshot',
      action,
      file,
      ...(subject.backupFlags?.(place)[action] ?? []),
    );
  };
  const restoreMissing = (): Promise<unknown> => {
    const missing = machines.filter((each) => !existsSync(trial.filesOf(each)));
    return Promise.all(missing.map((each) => trial.run(each, command('restore', each))));
  };
  await load.run(load.mixed, 20);
  await trial.run(archive, command('save', random.pick(machines)));
  await trial.cut([archive, ...machines], 'backup');
  trial.dataPath = 'restored/data';
  arm(trial, machines, '*', 80 * trial.membersPerMachine);
  await restoreMissing();
  await cutAtTrap(trial, machines, 'restore', 0);
  await restoreMissing();
  await trial.cut(machines, 'restored');
}

/** In the order in which a trial plays them: those that enlarge the state come last. */
export const SCENES: readonly Scene[] = [
  { name: 'first-start', play: firstStart },
  { name: 'load', play: (trial, load) => cutUnderLoad(trial, load, trial.machines, 'load') },
  { name: 'restore', suits: ({ backupFlags }) => backupFlags !== undefined, play: restore },
  { name: 'restart', play: restart },
  { name: 'sweep', suits: ({ isStore }) => isStore, play: sweep },
  { name: 'recovery', play: recovery },
  { name: 'flush', play: flush },
  {
    name: 'install',
    suits: ({ isSupervisor }, members) => members > 1 && isSupervisor !== true,
    play: install,
  },
  {
    name: 'files',
    suits: ({ isStore, isSupervisor }, members) => isStore && members > 1 && isSupervisor !== true,
    play: files,
  },
];
