/** What `keelson member remove` prints about the removed machine's keys. */
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import type { StoreOptions } from '../../../setup/settings/options';
import { nextStep, readRotationState } from '../../../setup/pki/rotation-state';
import { quoteForShell } from '../../../base/encoding/shell';

/** No lines for a local cluster, whose members share one directory. */
export function* removalNotice(name: string, flags: StoreOptions): Generator<string> {
  if (flags.endpoints !== undefined) {
    if (flags.insecurePlaintext === true) return;
    yield `Replace any certificate that ${name} shared with others, or used in keelson etcd.`;
    return;
  }
  const paths = dataPaths(flags.dataDir);
  const { machines, bundleOf } = requireClusterFile(paths);
  if (machines === undefined) return;
  yield `The store now rejects the certificates of ${name}, and API servers reject any service ` +
    'account token that it signs from now on.';
  yield 'If its bundle may be in other hands, rotate the CAs: clients still accept its ' +
    'certificates, and services that check only the published keys accept its tokens.';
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
