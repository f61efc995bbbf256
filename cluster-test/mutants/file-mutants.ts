/** Bugs in sending a state as files, and in its check afterwards. */
import { test, type Killer, type Mutant } from './mutant';

const ENGINE = test('store/engine/engine-files');
const STATE = test('store/replica/snapshots/snapshot-files');

const OUTGOING = 'store/engine/level/transfer/outgoing-files.ts';
const RECEIVE = 'store/engine/level/transfer/incoming-files.ts';
const IMPORT = 'store/state/snapshot/file-import.ts';
const TAKE = 'store/replica/snapshots/take-snapshot.ts';

function mutant(
  rule: string,
  name: string,
  killer: Killer,
  [file, old, next]: readonly [string, string, string],
): Mutant {
  return { name, rule, patches: [{ file, old, new: next }], killers: [killer] };
}

export const FILE_MUTANTS: readonly Mutant[] = [
  mutant('S74', 'files: the tables are those from before the capture', ENGINE, [
    OUTGOING,
    `logs = await this.#linkLogs();
      await this.#linkTables(manifest);`,
    `logs = await this.#linkLogs();`,
  ]),
  mutant('S74', 'files: a table that was merged away stays in the set', ENGINE, [
    OUTGOING,
    `if (missing.length === 0) return;`,
    `if (missing.length >= 0) return;`,
  ]),
  mutant('S74', 'files: the manifest keeps the tables that are gone', ENGINE, [
    'store/engine/level/formats/manifest.ts',
    `else if (tag === TAG.deletedFile) this.#newFiles.delete(number);`,
    `else if (tag === TAG.deletedFile) this.#newFiles.has(number);`,
  ]),
  mutant('S74', 'files: the overlay is not drained for the capture', STATE, [
    'store/engine/overlay/overlay-engine-set.ts',
    `overlay.settle().then(capture)`,
    `capture()`,
  ]),
  mutant('S74, S72', 'files: they are sent before the checks of a start', ENGINE, [
    'store/engine/level/level-engine-set.ts',
    `abortable(opened.verified(), signal)`,
    `abortable(Promise.resolve(opened), signal)`,
  ]),
  mutant('S74', 'files: a received table is not verified', ENGINE, [
    RECEIVE,
    `if (file.kind === 'table') await checkTable(`,
    `if (file.size < 0) await checkTable(`,
  ]),
  mutant('S74, S61', 'files: a received file is not synced', ENGINE, [
    RECEIVE,
    `await opened.sync();`,
    ``,
  ]),
  mutant('S74', 'files: a table that the manifest lacks is accepted', ENGINE, [
    RECEIVE,
    `return this.#awaited.get(number) === size;`,
    `return size > 0;`,
  ]),
  mutant('S74', 'files: the free space is not checked', ENGINE, [
    'store/engine/level/level-engine-set.ts',
    `if (freeBytes < neededBytes) {`,
    `if (freeBytes < 0) {`,
  ]),
  mutant('S74', 'files: another position than the announced one is accepted', STATE, [
    IMPORT,
    `found === undefined || !equalBytes(found, appliedValue)`,
    `found === undefined || equalBytes(appliedValue, new Uint8Array(0))`,
  ]),
  mutant('S74, S7', "files: the sender's mark of corruption is dropped", STATE, [
    IMPORT,
    `await openState(engine, clusterId, []);`,
    `void [openState, clusterId];`,
  ]),
  mutant('S74, S71', "files: the sender's retention is kept", STATE, [
    IMPORT,
    `META_KEYS.index];`,
    `META_KEYS.index, META_KEYS.retention];`,
  ]),
  mutant('S74', 'files: a defrag does not end the transfer', STATE, [
    'store/state/retained/wanted-passes.ts',
    `this.#erasing.abort();`,
    ``,
  ]),
  mutant('S74', 'files: they are sent under a corrupt alarm', STATE, [
    TAKE,
    `if (isSuspect || state`,
    `if ((isSuspect && filesBytesMin < 0) || state`,
  ]),
  mutant('S74', 'files: rejected ones are sent again', STATE, [
    'raft/transport/snapshot-source.ts',
    'receiver: ${reason}`, true)',
    'receiver: ${reason}`, false)',
  ]),
  mutant('S75', 'files: the state is not marked as unchecked', STATE, [
    IMPORT,
    `batch, META_KEYS.unchecked, applied.index);`,
    `batch, META_KEYS.compactDone, 0);`,
  ]),
  mutant('S75', 'files: a leader sends an unchecked state', STATE, [
    TAKE,
    `await current.checks.received.finish(signal);`,
    ``,
  ]),
  mutant('S75', 'files: a backup is taken of an unchecked state', STATE, [
    'store/replica/assemble-store.ts',
    `return received.isUnchecked ? received`,
    `return received.isUnchecked && signal.aborted ? received`,
  ]),
  mutant('S75, S7', "files: a sole voter's learner does not record its corruption", STATE, [
    'store/replica/damage-policy.ts',
    `|| this.#reaction === 'alarm') return;`,
    `|| state.current.applied().confState.voters.length === 1) return;`,
  ]),
  mutant('S75, S7', "files: a sole voter's corrupt learner keeps serving", STATE, [
    'store/replica/damage-policy.ts',
    `voters[0] === memberId);`,
    `voters[0] !== '');`,
  ]),
];
