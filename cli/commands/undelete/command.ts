/** Flags and help of `keelson undelete`. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import type { Span } from '../../../admin/undelete/past';
import { RealClock } from '../../../base/node';
import { storeUserOptions } from '../../flags/flags';
import { fileList, intervalMs, wholeNumber } from '../../flags/parsers';
import type { UndeleteFlags } from './parts';
import { parseSince } from './since-flag';
import type * as Undelete from './undelete';

const WITHOUT_SELECTION = `
A named key or object gets its last value. For a prefix, a namespace or a CRD,
select what to restore with --since, --deleted, --revision or --backup. Otherwise
the command lists the deletions and writes nothing, and --yes makes it fail.`;

const revision = wholeNumber(1, Number.MAX_SAFE_INTEGER);

function span(text: string): Span {
  const [from = 0, to = from, ...rest] = text.split('-').map(revision);
  if (from <= to && rest.length === 0) return { from, to };
  throw new InvalidArgumentError('Must be a revision, or a range such as 120-135.');
}

/** Adds `keelson undelete`. */
export function registerUndelete(program: Command): void {
  const since = new Option(
    '--since <when>',
    'restore the keys deleted since a duration ago (10m), a time (14:05) or a revision',
  )
    .argParser((text) => parseSince(text, new RealClock().wallMs()))
    .conflicts(['deleted', 'revision']);
  const deleted = new Option('--deleted <n[-m]>', 'restore the keys that these revisions deleted');
  const command = program
    .command('undelete')
    .description('Restore deleted keys, or list the deletions.')
    .usage('[options] [KEY | [KIND/]NAME]')
    .argument('[target...]', 'a key; or an object, as KIND/NAME, KIND NAME or NAME')
    .option('--prefix [prefix]', 'match by prefix: this value, or the key argument')
    .option(
      '-n, --namespace <name>',
      "a Kubernetes namespace and its objects, or the named object's namespace",
    )
    .option('--crd <name>', 'a CustomResourceDefinition and its objects')
    .option('--etcd-prefix <prefix>', "the prefix of Kubernetes' keys", '/registry')
    .addOption(since)
    .addOption(deleted.argParser(span).conflicts('revision'))
    .option('--revision <n>', 'restore the keys that existed at this revision', revision)
    .option(
      '--backup <path>',
      'restore from this backup of keelson or etcd; with --since, also a directory of them',
    )
    .option('--skip-hash-check', "with --backup: accept etcd's database without a checksum")
    .option('--overwrite', 'also replace existing keys, unless they change after the plan')
    .option('--without-lease', 'restore keys whose lease is gone, so that they never expire')
    .option('--lease-named', "restore keys named after their lease, if they are not an election's")
    .option(
      '--encryption-key <name>',
      'the API servers have this key, so restore the objects that need it; repeatable',
      fileList,
    )
    .option('-y, --yes', 'apply the plan without asking')
    .option(
      '--show <n>',
      'keys to list in each group, or newest and largest deletions',
      wholeNumber(0, 10_000_000),
      10,
    )
    .option('--timeout <time>', 'wait for a full or unavailable store (default: 10m)', intervalMs)
    .option('--json', 'print JSON, and never ask')
    .addHelpText('after', WITHOUT_SELECTION)
    .action((words: string[], flags: UndeleteFlags) =>
      (require('./undelete') as typeof Undelete).runUndelete(words, flags),
    );
  for (const option of storeUserOptions()) command.addOption(option);
}
