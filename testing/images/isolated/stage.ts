/**
 * A container's file system is built in a folder of its stage: a mount namespace that also has this
 * machine's programs. For each process of the container, bubblewrap makes that folder the root.
 *
 * `nsenter` alone cannot add a process: root would have every capability there, and the image has
 * no program to drop them. Pure.
 */

/** A folder that exists on each machine, and that the programs of the stage do not need. */
const ROOT = '/sys';

/** The options that give a process the file system of the stage's container. */
export const ENTER_ROOT: readonly string[] = [
  ['--dev-bind', ROOT, '/'],
  ['--proc', '/proc'],
  // Terminals are opened in the stage.
  ['--dev-bind', '/dev/pts', '/dev/pts'],
].flat();

/** The options that build a stage, from those that would build the container's file system. */
export function stageOptions(fileOptions: readonly string[]): readonly string[] {
  const options = [
    ['--cap-add', 'ALL'],
    '--die-with-parent',
    ['--chdir', '/'],
    ['--ro-bind', '/', '/'],
    ['--bind', '/proc', '/proc'],
    ['--dev', '/dev'],
    ['--tmpfs', ROOT],
  ].flat();
  for (let at = 0; at < fileOptions.length;) {
    const name = fileOptions[at++] as string;
    // Each process mounts its own /proc, which would hide a volume below it without an error.
    options.push(...(name === '--proc' ? ['--tmpfs', `${ROOT}/proc`, '--remount-ro'] : [name]));
    // An option may have a source or value first. All but two end with a path in the container.
    if (/bind|symlink|chmod|file|perms|size/.test(name)) options.push(fileOptions[at++] as string);
    if (!/perms|size/.test(name)) options.push(ROOT + (fileOptions[at++] as string));
  }
  return options;
}
