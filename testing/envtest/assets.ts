/** Writes the folder that `KUBEBUILDER_ASSETS` names. */
import * as fs from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { replaceAtomically, writeStandIns, type StandInOptions } from '../command/stand-ins';

/** Returns the folder's absolute path. */
export function writeAssets(options: StandInOptions): string {
  const folder = writeStandIns('envtest', ['kube-apiserver', 'etcd'], options);
  linkKubectl(join(folder, 'kubectl'), options.env);
  return folder;
}

function linkKubectl(link: string, { PATH = '' }: NodeJS.ProcessEnv): void {
  if (fs.existsSync(link)) return;
  const candidates = PATH.split(delimiter).map((folder) => resolve(folder, 'kubectl'));
  const kubectl = candidates.find(isExecutable);
  if (kubectl !== undefined) replaceAtomically(link, (path) => fs.symlinkSync(kubectl, path));
}

function isExecutable(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.X_OK);
    return fs.statSync(path).isFile();
  } catch {
    return false;
  }
}
