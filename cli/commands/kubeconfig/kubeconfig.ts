/** `keelson kubeconfig`. */
import { open, rm } from 'node:fs/promises';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError, describeFailure } from '../../../base/failure';
import { RealClock, systemCode } from '../../../base/node';
import { issueUserKubeconfig } from '../../../runtime/admin/user-kubeconfig';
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
  else await createFile(file, issued.text);
  const say = file === '-' ? printError : print;
  const who = groups.length === 0 ? user : `${user} (groups: ${groups.join(', ')})`;
  say(`Issued a kubeconfig for ${who} at ${issued.server}, until ${issued.expires.toISOString()}.`);
  say('It has only the rights that are bound to the user or the groups. For example:');
  const name = quoteForShell(`view-${user.replace(/[/%]/g, '-')}`);
  say(`  kubectl create rolebinding ${name} --clusterrole=view --user=${quoteForShell(user)}`);
}

async function createFile(path: string, text: string): Promise<void> {
  const failure = (error: unknown): CommandError =>
    new CommandError(
      systemCode(error) === 'EEXIST'
        ? `${path} already exists. Delete it, or choose another file.`
        : `Cannot write ${path}: ${describeFailure(error)}`,
    );
  await using file = await open(path, 'wx', 0o600).catch((error: unknown) => {
    throw failure(error);
  });
  try {
    await file.writeFile(text);
  } catch (error) {
    await rm(path, { force: true });
    throw failure(error);
  }
}
