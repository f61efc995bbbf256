/** Joins the program's state to the comparison of its outcomes with the peers' (R96). */
import type { MemberId } from '../core';
import type { CreateError } from '../service';
import type { PeerTransport } from '../transport';
import { Agreement } from './agreement';
import { AgreementGate } from './agreement-gate';
import { divergedError } from './dispute-text';
import type { OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { ProgramMachine, type MachineOwner } from './program-machine';
import { SharingComparison } from './sharing-comparison';
import { submit } from './submit';
import { encodeJson } from './value-codec';
import { HELD_BY_OPTION, heldByPeer, isSilent, takesFormat2 } from './versions';

/** The parts that hold the program's state, and guard it. */
export interface StateParts {
  readonly machine: ProgramMachine;
  readonly agreement: Agreement;
  readonly gate: AgreementGate;
  readonly comparison: SharingComparison;
}

/** The rest of the member. It is used only once the member runs. */
export interface StateOwner extends Pick<MachineOwner, 'proposals' | 'onApplied'> {
  readonly transport: () => PeerTransport;
  readonly isLeader: () => boolean;
  readonly createError: CreateError;
  readonly onFailure: (error: unknown) => void;
}

/** Restores the program's state. */
export function joinState(
  options: EmbeddedOptions,
  { wal, snapshot }: OpenDirectory,
  { transport, isLeader, createError, onFailure, ...owner }: StateOwner,
): StateParts {
  const { clock, settings, holdFormat } = options;
  const send = (report: unknown, to: MemberId): void =>
    transport().sendApplication(encodeJson(report), to, { isUrgent: true });
  const agreement: Agreement = new Agreement({
    memberId: options.idOf(options.name),
    incarnation: wal.identity.incarnation,
    voters: () => machine.applied().confState.voters,
    members: () => machine.table.members.keys(),
    isSilent: (id) => isSilent(transport(), id),
    send,
  });
  const gate = new AgreementGate({
    agreement,
    clock,
    retryMs: settings.heartbeatTicks * settings.tickMs,
    pauseMsMax: settings.electionTimeoutTicks * settings.tickMs,
    createError,
    onLost: (dispute) => {
      const snapshotIndex = machine.durableAppliedIndex();
      onFailure(divergedError(dispute, { table: machine.table, log: wal.log, snapshotIndex }));
    },
  });
  const comparison = new SharingComparison(options, {
    table: () => machine.table,
    isLeader,
    hasApplied: (id, index) => agreement.hasMatched(id, index),
    propose: () => {
      const { memberId, logId, incarnation } = wal.identity;
      const { founders, sharedPart } = machine.table;
      const record = { kind: 'logId', memberId, logId, incarnation, founders, sharedPart } as const;
      return submit(owner.proposals(), { ...record, value: encodeJson(record) });
    },
    send,
  });
  const machine: ProgramMachine = new ProgramMachine(options, snapshot, {
    ...owner,
    identity: wal.identity,
    agreement,
    gate,
    comparison,
    onApplied: (index) => {
      comparison.applied(index);
      owner.onApplied(index);
    },
    formatHeldBy: () => (holdFormat ? HELD_BY_OPTION : heldByPeer(transport(), machine.table)),
    takesFormat2: (id) => takesFormat2(transport(), id),
  });
  return { machine, agreement, gate, comparison };
}
