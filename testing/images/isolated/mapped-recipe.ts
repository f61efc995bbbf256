/** The container of a mapped command, which sees this machine's files. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findProgram } from '../../../base/node/process/find-program';
import { environmentOf, homeOf, type Caller } from '../environment';
import type { Mapping } from '../mappings';
import { createBelow, isWithin, readInRoot } from '../paths';
import { fileSystemOptions } from './file-system';
import type { RealUsers } from './real-users';
import { WITH_UMASK, type Recipe, type RecipeParts } from './recipe';
import { userOf } from './user';

/** The user of distroless images, on which most operators are built. */
const NON_ROOT = '65532:65532';
const PASSWD = '/etc/passwd';
/** The capabilities with which another user can do to the caller's files what the caller can. */
const OF_CALLER = ['DAC_OVERRIDE', 'FOWNER'];
/** `setpriv` options that make `access(2)` honour capabilities, as opening a file does. */
const ALSO_IN_ACCESS = ['--securebits', '+no_setuid_fixup', '--inh-caps', '-setpcap', '--'];

/** Without `runAsUser` it has the caller's ids, since the image's are unknown. */
export function mappedRecipe(mapping: Mapping, caller: Caller, parts: RecipeParts): Recipe {
  const { container, serverFolder, bind } = parts;
  const { env, folder, security = {} } = container;
  const users = typeof parts.users === 'string' ? undefined : parts.users;
  const uid = process.getuid?.() ?? 0;
  const gid = process.getgid?.() ?? 0;
  const passwd = readInRoot('', PASSWD);
  const isUnfit =
    (security.runAsNonRoot === true && uid === 0) ||
    users?.lackOf(Math.max(uid, gid)) !== undefined;
  const user = userOf(isUnfit ? NON_ROOT : `${uid}:${gid}`, { passwd, group: '' }, security);
  const HOME = homeOf(env);
  const workingDir = resolve('/', container.workingDir ?? '');
  const mounts = [...container.mounts];
  // The image may well have an entry for its user, and some programs fail without one.
  if (user.home === undefined && !mounts.some(({ target }) => isWithin(PASSWD, target))) {
    const source = join(folder, 'passwd');
    writeFileSync(source, `${passwd}nonroot:x:${user.uid}:${user.gid}::${HOME}:/bin/sh\n`);
    mounts.push({ target: PASSWD, source, isFile: true, isReadOnly: true });
  }
  // For the caches of a launcher such as npx, which the image would not have.
  if (security.isRootReadOnly === true && !env['HOME']) {
    const source = createBelow(folder, 'home', 'folder');
    mounts.push({ target: HOME, source, isFile: false, isReadOnly: false });
  }
  const recipe = {
    wrapper: WITH_UMASK,
    fileOptions: fileSystemOptions({
      mounts,
      bind,
      required: mapping.paths,
      wanted: [caller.cwd, ...caller.searchPath],
      hidden: [...caller.hidden, serverFolder],
      home: caller.home,
      folders: [HOME, workingDir],
    }),
    user,
    feigned: user.capabilities.filter((each) => each === 'CHOWN'),
    command: [...mapping.words, ...container.args],
    env: environmentOf(caller, { ...env, HOME }),
    workingDir,
  };
  return users === undefined ? recipe : withRealUser(recipe, users, caller);
}

/**
 * Gives the container a real user: its files in a volume belong to its id, as other real users
 * expect, and it can use theirs.
 */
function withRealUser(recipe: Recipe, users: RealUsers, caller: Caller): Recipe {
  const real = { ...recipe, users, actsAsCaller: true, feigned: [] };
  if (recipe.user.uid === 0) return real;
  const setpriv = findProgram('setpriv', ['/usr/bin', '/bin', ...caller.searchPath]);
  return {
    ...real,
    user: { ...recipe.user, capabilities: [...OF_CALLER, 'SETPCAP'] },
    command: [setpriv ?? 'setpriv', ...ALSO_IN_ACCESS, ...recipe.command],
  };
}
