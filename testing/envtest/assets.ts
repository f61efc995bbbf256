/** Writes the folder that `KUBEBUILDER_ASSETS` names. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../base/node/process/find-program';
import { replaceAtomically, writeStandIns, type StandInOptions } from '../command/stand-ins';

/** Returns the folder's absolute path. */
export function writeAssets(options: StandInOptions): string {
  const folder = writeStandIns('envtest', ['kube-apiserver', 'etcd'], options);
  linkKubectl(join(folder, 'kubectl'), options.env);
  return folder;
}

function linkKubectl(link: string, { PATH }: NodeJS.ProcessEnv): void {
  if (fs.existsSync(link)) return;
  const kubectl = findProgram('kubectl', PATH);
  if (kubectl !== undefined) replaceAtomically(link, (path) => fs.symlinkSync(kubectl, path));
}
