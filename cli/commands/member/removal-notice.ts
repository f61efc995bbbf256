/** What `keelson member remove` prints about the access that the removed machine still has. */
import { dataPaths, requireClusterFile } from '../../../runtime/data-dir/data-directory';
import type { StoreOptions } from '../../../runtime/options';
import { nextStep, readRotationState } from '../../../runtime/pki/rotation-state';
import { quoteForShell } from '../../../base/encoding/shell';

/** No lines for a local cluster, whose members share one directory. */
export function* removalNotice(name: string, flags: StoreOptions): Generator<string> {
  if (flags.endpoints !== undefined) {
    if (flags.insecurePlaintext === true) return;
    yield `The certificate of ${name} gives access to the store until you replace its CA.`;
    return;
  }
  const paths = dataPaths(flags.dataDir);
  const { machines, bundleOf } = requireClusterFile(paths);
  if (machines === undefined) return;
  yield `The bundle of ${name} still gives full access to the cluster, until you rotate the CAs.`;
  if (bundleOf !== undefined) {
    yield 'In the directory that keelson init created, run keelson member remove too, and then:';
    yield '  keelson certs rotate trust';
    return;
  }
  const state = readRotationState(paths.pki);
  const step = nextStep(state);
  const command = `keelson certs rotate ${step} --data-dir ${quoteForShell(flags.dataDir)}`;
  if (step === 'trust') yield `Start with: ${command}`;
  else if (state?.step === 'trust') yield `Continue the rotation in progress with: ${command}`;
  else yield `It may have the new keys already. Rotate again after finishing with: ${command}`;
}
