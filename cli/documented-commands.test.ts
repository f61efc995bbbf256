/** Every `keelson` command line in the README and `docs/` parses, and those of the last release. */
import { CommanderError, type Command } from 'commander';
import t from 'tap';
import { commandsOf, keelsonArguments } from '../cluster-test/upgrade/samples/commands';
import { distinct, readPages } from '../cluster-test/upgrade/samples/pages';
import { buildProgram } from './program';

/** What the command line says against these arguments. No command runs. */
async function usageError(args: readonly string[]): Promise<string | undefined> {
  const disarm = (command: Command): Command => {
    command.commands.forEach(disarm);
    return command
      .exitOverride()
      .configureOutput({ writeErr: () => undefined })
      .action(() => undefined);
  };
  const [result] = await Promise.allSettled([
    disarm(buildProgram()).parseAsync(args, { from: 'user' }),
  ]);
  // Another error comes after parsing, from the check for a running cluster.
  const error: unknown = result.status === 'rejected' ? result.reason : undefined;
  return error instanceof CommanderError && error.exitCode !== 0 ? error.message : undefined;
}

t.test('every documented command line is accepted', async (t) => {
  const calls = distinct(readPages(), (page) =>
    page.transcripts.flatMap(commandsOf).flatMap(keelsonArguments),
  );
  t.ok(calls.length > 50, `${calls.length} command lines`);
  for (const [where, args] of calls) {
    t.equal(await usageError(args), undefined, `${where}: keelson ${args.join(' ')}`);
  }
});
