/**
 * Replaces a cluster's CAs and its service account key while it serves. Each step changes only the
 * files of the data directory, and is safe once every process has loaded those of the step before.
 */
import { CommandError } from '../base/failure';
import {
  dataPaths,
  requireClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { withOwnDirectory } from '../setup/data-dir/own-directories';
import { checkAuthorities } from '../setup/machines/admin-directory';
import { pkiPaths } from '../setup/pki/pki';
import { checkNextKeys, rotateSigners } from '../setup/pki/rotation-files';
import {
  nextStep,
  readRotationState,
  writeRotationState,
  type RotationState,
  type RotationStep,
} from '../setup/pki/rotation-state';
import { checkCertificates, isBehind, type CheckOptions } from './certificate-check';
import { updateCredentials, withCertificatesLock } from './certificates';

export interface RotateOptions extends CheckOptions {
  /** Skips the check that the previous step has reached every process. */
  readonly force?: boolean;
}

/** Runs the next step, or the last one again. Throws for any other. */
export async function rotateAuthorities(
  step: RotationStep,
  options: RotateOptions,
  nowMs: number,
): Promise<ClusterFile> {
  const paths = dataPaths(options.dataDir);
  requireClusterFile(paths);
  return withOwnDirectory(paths.root, () => rotateIn(paths, step, options, nowMs));
}

async function rotateIn(
  paths: DataPaths,
  step: RotationStep,
  options: RotateOptions,
  nowMs: number,
): Promise<ClusterFile> {
  const cluster = requireClusterFile(paths);
  if (cluster.machines !== undefined) await checkAuthorities(paths, cluster, nowMs);
  return withCertificatesLock(paths, async () => {
    const state = readRotationState(paths.pki);
    if (state?.step !== step) {
      if (step !== nextStep(state)) throw outOfOrder(step, state);
      // Before the first step, this validates the CAs and creates any that the directory lacks.
      if (step === 'trust') await updateCredentials(paths, cluster, { nowMs });
      if (step === 'reissue') checkNextKeys(pkiPaths(paths.pki));
      if (step !== 'trust' && options.force !== true) await requireLoaded(step, paths, options);
    }
    writeRotationState(paths.pki, { step, isComplete: false });
    await rotateSigners(step, pkiPaths(paths.pki), { clusterId: cluster.clusterId, nowMs });
    await updateCredentials(paths, cluster, { nowMs });
    writeRotationState(paths.pki, { step, isComplete: true });
    return cluster;
  });
}

function outOfOrder(step: RotationStep, state: RotationState | undefined): CommandError {
  const next = nextStep(state);
  let why = `the last step was ${state?.step}`;
  if (state?.isComplete === false) why = `${state.step} was interrupted`;
  else if (next === 'trust') why = 'no rotation is in progress';
  return new CommandError(`Cannot run ${step}: ${why}. Run keelson certs rotate ${next} first.`);
}

async function requireLoaded(
  step: RotationStep,
  paths: DataPaths,
  options: CheckOptions,
): Promise<void> {
  const behind = (await checkCertificates(options)).filter(isBehind);
  if (behind.length === 0) return;
  const remedy =
    requireClusterFile(paths).machines === undefined
      ? `See the logs in ${paths.logs}, or restart keelson up.`
      : 'Copy bundles/NAME/pki to each machine, and remove any member that is gone for good.';
  throw new CommandError(
    [
      `Cannot run ${step}: the previous step has not reached every process.`,
      ...behind.map(({ process, address, reason }) => `  ${process} (${address}): ${reason}`),
      `${remedy} With --force, these processes may be cut off until they have the new files.`,
    ].join('\n'),
  );
}
