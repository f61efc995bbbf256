/** `keelson certs rotate` and `keelson certs check`. */
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { checkCertificates, isBehind } from '../../../admin/certificate-check';
import { rotateAuthorities, type RotateOptions } from '../../../admin/rotation';
import { askForSuccessor } from '../../../admin/successor';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { nextStep, readRotationState, type RotationStep } from '../../../setup/pki/rotation-state';
import { print, printJson, printLines, printTable } from '../../output/print';
import { quoteForShell } from '../../../base/encoding/shell';
import { printCopies, type CertsFlags } from './certs';

const STEPS: Readonly<Record<RotationStep, { done: string; clients: string; next: string }>> = {
  trust: {
    done: 'Step 1 of 3: new CAs and a new service account key are trusted beside the old ones.',
    clients: 'Give clients the new kubeconfig or store-ca.crt, and restart them.',
    next: 'rotate reissue',
  },
  reissue: {
    done: 'Step 2 of 3: all certificates are reissued, and the new key signs tokens.',
    clients:
      'Give clients the new kubeconfig or store-client.crt and .key, and restart them. Replace\n' +
      'service account tokens, and certificates that you signed: the next step invalidates them.',
    next: 'rotate drop',
  },
  drop: {
    done: 'Step 3 of 3: the old CAs and the old service account key are dropped.',
    clients: 'Give clients the new kubeconfig or store-ca.crt, so that they drop the old CAs too.',
    next: 'check',
  },
};

/** Runs a step, and prints what has to be done before the next. */
export async function runCertsRotate(step: RotationStep, flags: RotateOptions): Promise<void> {
  await askForSuccessor(flags.dataDir);
  const cluster = await rotateAuthorities(step, flags, new RealClock().wallMs());
  const { done, clients, next } = STEPS[step];
  print(done);
  printCopies(flags.dataDir, cluster);
  printLines(clients);
  print(`Then run: keelson certs ${next} --data-dir ${quoteForShell(flags.dataDir)}`);
}

/** Prints each process's status, and fails if one does not use its current files. */
export async function runCertsCheck({ dataDir, output }: CertsFlags): Promise<void> {
  const rows = await checkCertificates({ dataDir });
  if (output === 'json') printJson(rows);
  else printTable(['process', 'address', 'status', 'reason'], rows);
  if (rows.some(isBehind)) throw new CommandError('Not every process uses its current files.');
  const next = nextStep(readRotationState(dataPaths(dataDir).pki));
  if (output === 'json' || next === 'trust') return;
  print(`A rotation is in progress. Its next step is: keelson certs rotate ${next}`);
}
