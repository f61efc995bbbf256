/** Reads `--join-user`. */
import { CommandError } from '../../base/failure';
import type { ReplicaConfig } from '../../store/replica';

/** As with etcdctl, the password follows the first colon. The error does not show the text. */
export function joinLoginOf(text: string | undefined): ReplicaConfig['joinLogin'] {
  if (text === undefined || text === '') return undefined;
  const [user = '', ...rest] = text.split(':');
  if (user === '' || rest.length === 0)
    throw new CommandError('--join-user must be NAME:PASSWORD.');
  return { user, password: rest.join(':') };
}
