/** Joins the program's state to the comparison of its outcomes with the peers' (R96). */
import type { CreateError } from '../service';
import type { PeerTransport } from '../transport';
import { Agreement } from './agreement';
import { AgreementGate } from './agreement-gate';
import { divergedError } from './dispute-text';
import type { OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { ProgramMachine, type MachineOwner } from './program-machine';
import { encodeJson } from './value-codec';

/** The parts that hold the program's state, and guard it. */
export interface StateParts {
  readonly machine: ProgramMachine;
  readonly agreement: Agreement;
  readonly gate: AgreementGate;
}

/** The rest of the member. It is used only once the member runs. */
export interface StateOwner extends Pick<MachineOwner, 'proposals' | 'onApplied'> {
  readonly transport: () => PeerTransport;
  readonly createError: CreateError;
  readonly onFailure: (error: unknown) => void;
}

/** Restores the program's state. */
export function joinState(
  options: EmbeddedOptions,
  { wal, snapshot }: OpenDirectory,
  { transport, createError, onFailure, ...owner }: StateOwner,
): StateParts {
  const { clock, settings } = options;
  const agreement: Agreement = new Agreement({
    memberId: options.idOf(options.name),
    incarnation: wal.identity.incarnation,
    voters: () => machine.applied().confState.voters,
    members: () => machine.table.members.keys(),
    send: (report, to) => transport().sendApplication(encodeJson(report), to, { isUrgent: true }),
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
  const machine: ProgramMachine = new ProgramMachine(options, snapshot, {
    ...owner,
    onApplied: (index) => {
      const { voters } = machine.applied().confState;
      // No peer can resend what a sole voter takes for a torn write (R70).
      if (voters.length === 1 && voters[0] === wal.identity.memberId) wal.recordEndSoon();
      owner.onApplied(index);
    },
    identity: wal.identity,
    agreement,
    gate,
  });
  return { machine, agreement, gate };
}
