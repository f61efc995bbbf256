/** Lowers the limit on descriptors of a process that the harness starts. */
import { openFilesLimit } from '../../../base/node';
import type { ChildSpec } from '../../../supervisor/children/child-process';

type Command = Pick<ChildSpec, 'execPath' | 'args'>;

/** Starts the process through a shell, since Node.js cannot set a child's limits. */
export function withOpenFilesMax<Spec extends Command>(
  spec: Spec,
  limit: number | undefined,
): Spec {
  // A shell that may not raise its limit would fail, and start nothing.
  if (limit === undefined || limit >= openFilesLimit()) return spec;
  const shell = ['-c', `ulimit -n ${limit} && exec "$0" "$@"`, spec.execPath ?? process.execPath];
  return { ...spec, execPath: '/bin/sh', args: () => [...shell, ...spec.args()] };
}
