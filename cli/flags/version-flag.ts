/** `--version`, which commander honours anywhere on the line, in place of the command. */
import { Command, type ParseOptionsResult } from 'commander';

const FLAGS = ['-V', '--version'];

/** Rejects `--version` beside other work, which commander would skip with a successful exit. */
export class VersionedProgram extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
    const flag = own.find((each) => each === '--version' || each.startsWith('-V'));
    const others = args.filter((each) => !FLAGS.includes(each));
    if (flag !== undefined) rejectWork(this, flag, others);
    return super.parseOptions(args);
  }
}

function rejectWork(command: Command, flag: string, args: string[]): void {
  const [name = '', ...rest] = args;
  const child = command.commands.find((each) => [each.name(), ...each.aliases()].includes(name));
  if (child !== undefined) {
    rejectWork(child, flag, rest);
    return;
  }
  if (!FLAGS.includes(flag)) {
    command.error('error: put a value that starts with -V after --, or write --OPTION=VALUE');
  }
  // Commander cannot tell the values of etcd's flags from arguments.
  if (command.name() === 'etcd') return;
  const { operands, unknown } = Command.prototype.parseOptions.call(command, args);
  // After an unknown option, commander lists the arguments as unknown too. One may be its value,
  // which is certain only if the command takes no arguments.
  const isValue = (i: number): boolean =>
    command.registeredArguments.length === 0 && /^-[^=]+$/.test(unknown[i - 1] ?? '');
  const isArgument = (word: string, i: number): boolean =>
    word === '--' || (!word.startsWith('-') && !isValue(i));
  if (operands.length === 0 && !unknown.some(isArgument)) return;
  const hasSimilar = command.options.some(({ long }) => long === '--kubernetes-version');
  const hint = hasSimilar ? '\n(Did you mean --kubernetes-version?)' : '';
  command.error(`error: ${flag} only prints keelson's version, and takes no arguments${hint}`);
}
