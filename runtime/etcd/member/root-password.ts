/** Enables authentication for `ETCD_ROOT_PASSWORD`. */
import type { Credentials } from '../../../base/ports/credentials';
import type { Logger } from '../../../base/ports/logger';
import { ROOT, withoutFinalNewline } from '../../../store/auth';
import type { Replica } from '../../../store/replica';
import type { StartReplicaOptions } from '../../replica/start-replica';

/**
 * Makes a member wait for authentication, and join as root unless it has another user. The login
 * keeps a final newline, because release 0.7.0 stored one. `PasswordLogin` tries both forms.
 */
export function withRootPassword<T extends Partial<StartReplicaOptions>>(
  options: T,
  password: string | undefined,
): T {
  if (password === undefined) return options;
  const joinsAsRoot = options.join === true && (options.joinUser ?? '') === '';
  return {
    ...options,
    tuning: { ...options.tuning, awaitsAuthentication: true },
    ...(joinsAsRoot && { joinUser: `${ROOT}:${password}` }),
  };
}

/**
 * Does nothing if authentication is enabled, so a changed password stays. Members may run it at the
 * same time: one that loses a step gets a store error, and its retry skips what is done.
 */
export async function enableAuthentication(
  { kv }: Replica,
  setting: string,
  credentials: Credentials,
  logger: Logger,
): Promise<void> {
  await kv.currentRevision();
  const { isEnabled, users, roles } = kv.auth();
  if (isEnabled) return;
  const root = users.get(ROOT);
  const password = withoutFinalNewline(setting);
  const isStored = async (text: string): Promise<boolean> =>
    root !== undefined && credentials.isPassword(text, root.passwordHash);
  // Root's clients may rely on a newline that is already stored.
  if (!(await isStored(password)) && (setting === password || !(await isStored(setting)))) {
    const kind = root === undefined ? 'userAdd' : 'userChangePassword';
    const passwordHash = await credentials.hashPassword(password);
    if (kv.auth().isEnabled) return;
    await kv.changeAuth({ kind, user: ROOT, passwordHash });
    if (root !== undefined) logger.warn("replaced root's password with ETCD_ROOT_PASSWORD");
  }
  if (!roles.has(ROOT)) await kv.changeAuth({ kind: 'roleAdd', role: ROOT });
  await kv.changeAuth({ kind: 'userGrantRole', user: ROOT, role: ROOT });
  await kv.changeAuth({ kind: 'enable', tokenSecret: credentials.makeSecret() });
  logger.info('enabled authentication, because ETCD_ROOT_PASSWORD is set');
}
