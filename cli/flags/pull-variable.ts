/** `KEELSON_PULL`, for the scripts whose command lines a user cannot change. */
import { CommandError } from '../../base/failure';
import type { ImageOptions } from '../../setup/settings/options';

/** Adds `--pull` if the variable is true, unless the flags ask for simulated images. */
export function withPullVariable<Flags extends ImageOptions & { readonly workloads?: unknown }>(
  flags: Flags,
): Flags {
  const value = process.env['KEELSON_PULL'] ?? '';
  if (!/^(|0|false|1|true)$/i.test(value)) {
    throw new CommandError(`KEELSON_PULL must be 1, true, 0 or false, not "${value}".`);
  }
  if (!/^(1|true)$/i.test(value) || flags.unknownImages === 'simulate') return flags;
  return { ...flags, pull: true, workloads: flags.workloads ?? true };
}
