/** `keelson kubeconfig`. */
import { resolve } from 'node:path';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError, describeFailure } from '../../../base/failure';
import { isVacant } from '../../../base/files/vacant';
import { RealClock } from '../../../base/node';
import { issueUserKubeconfig } from '../../../admin/user-kubeconfig';
import { writePrivateFile } from '../../../setup/data-dir/data-directory';
import { print, printError, printValue } from '../../output/print';

export interface KubeconfigFlags {
  readonly dataDir: string;
  readonly group?: readonly string[];
  /** In milliseconds from now. */
  readonly expires: number;
  readonly server?: string;
}

/** Writes the kubeconfig, and says how to give its user rights. */
export async function runKubeconfig(
  user: string,
  file: string,
  { group: groups = [], expires: validMs, ...flags }: KubeconfigFlags,
): Promise<void> {
  const nowMs = new RealClock().wallMs();
  const issued = await issueUserKubeconfig({ ...flags, user, groups, validMs, nowMs });
  if (file === '-') printValue(issued.text.trimEnd());
  else createFile(file, issued.text);
  const say = file === '-' ? printError : print;
  const who = groups.length === 0 ? user : `${user} (groups: ${groups.join(', ')})`;
  const { contexts, expires } = issued;
  say(`Issued a kubeconfig for ${who} at ${contexts[0]?.server}, until ${expires.toISOString()}.`);
  if (contexts.length > 1) {
    const others = contexts.slice(1).map(({ name }) => quoteForShell(name));
    say(`If that machine is down, set kubectl's --context to one of: ${others.join(', ')}`);
  }
  say('It has only the rights that are bound to the user or the groups. For example:');
  const name = quoteForShell(`view-${user.replace(/[/%]/g, '-')}`);
  say(`  kubectl create rolebinding ${name} --clusterrole=view --user=${quoteForShell(user)}`);
}

function createFile(path: string, text: string): void {
  if (!isVacant(path)) {
    throw new CommandError(`${path} already exists. Delete it, or choose another file.`);
  }
  try {
    writePrivateFile(resolve(path), text);
  } catch (error) {
    throw new CommandError(`Cannot write ${path}: ${describeFailure(error)}`);
  }
}
