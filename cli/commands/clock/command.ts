/** Flags and help of `keelson clock`. */
import type { Command } from 'commander';
import type { TargetOptions } from '../../../admin/api/target';
import { controlOptions } from '../../flags/control-flags';

/** Adds the commands. */
export function registerClock(program: Command): void {
  const clock = program
    .command('clock')
    .description(
      "Read or advance an in-memory server's time.\n\n" +
        'Works with `keelson up --memory` and `keelson envtest`, never with a durable cluster.',
    );
  const commands = (): typeof import('./clock') => require('./clock') as typeof import('./clock');
  const now = clock
    .command('now', { isDefault: true })
    .description("Print the cluster's time.")
    .action((flags: TargetOptions) => commands().runClock(flags));
  const advance = clock
    .command('advance')
    .description(
      'Let time pass, and print the new time.\n\n' +
        'Runs what is due, in order: CronJobs, backoff, deadlines, TTLs and grace periods. Tokens ' +
        'expire. Request timeouts, watches and TLS keep real time.',
    )
    .argument('<duration>', 'such as 90s, 10m, 1h30m or 7d')
    .action((duration: string, flags: TargetOptions) => commands().runClock(flags, duration));
  for (const command of [now, advance]) {
    for (const option of controlOptions()) command.addOption(option);
  }
}
