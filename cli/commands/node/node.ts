/** `keelson node fail` and `keelson node recover`. */
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget } from '../../../admin/api/target';
import { report, type ControlFlags } from '../control-output';

/** Calls the route of the verb and prints the result. */
export async function runNode(
  verb: 'fail' | 'recover',
  name: string,
  flags: ControlFlags,
): Promise<void> {
  const path = `nodes/${encodeURIComponent(name.replace(/^nodes?\//, ''))}/${verb}`;
  const result = await new ControlClient(findControlTarget(flags)).call<object>('POST', path);
  report(flags, result, `Node ${name} has ${verb === 'fail' ? 'failed' : 'recovered'}.`);
}
