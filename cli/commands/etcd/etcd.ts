/** `keelson etcd`: runs a member in the foreground. */
import { CommandError } from '../../../base/failure';
import { packageVersion } from '../../../base/node/package-info';
import { startEtcdMember } from '../../../runtime/etcd/member/start-member';
import { withExtendedTimeout } from '../../../runtime/etcd/member/systemd';
import { helpText } from '../../flags/go/flag-table';
import { UsageError } from '../../flags/go/go-flags';
import { print, printLines } from '../../output/print';
import { tuneReplicaProcess } from '../../../runtime/process-tuning';
import { runService } from '../../run-service';
import { ETCD_DESCRIPTIONS } from './descriptions';
import { logOptionsOf, memberOptionsOf } from './member-options';
import { MEMBER_FLAGS } from './settings';
import { readSettings, type GivenSettings } from './sources';

const HEADING = `Usage: keelson etcd [flags]
       keelson etcd check BACKUP [flags]

Runs a store member with the settings of etcd 3.4 to 3.6. Each flag except those of backups can
be a variable instead, such as ETCD_DATA_DIR for --data-dir.
With --config-file, other flags and variables are ignored.
ETCD_ROOT_PASSWORD or ETCD_ROOT_PASSWORD_FILE enables authentication, as in Bitnami's image.

check reports what would fail or differ if the etcd member with these settings moved to keelson.
BACKUP is a file from etcdctl snapshot save. It changes nothing, and etcd keeps running.`;

/** The output of `--help`. */
export const ETCD_HELP: string = helpText(
  { ...MEMBER_FLAGS, descriptions: ETCD_DESCRIPTIONS },
  HEADING,
);

/** Runs until it is stopped or its member is removed. `args` are flags of etcd. */
export async function runEtcd(args: readonly string[]): Promise<void> {
  const [first, backup = '-', ...flags] = args;
  if (first === 'check' && !backup.startsWith('-')) {
    return (require('./check') as typeof import('./check')).runCheck(backup, () =>
      readOrFail(flags),
    );
  }
  if (first === 'check' && !['-h', '--help'].includes(backup)) {
    throw new CommandError('The backup comes first: keelson etcd check BACKUP [flags].');
  }
  const settings = readOrFail(first === 'check' ? ['--help'] : args);
  if (settings.flags.bool('help') === true) printLines(ETCD_HELP);
  else if (settings.flags.bool('version') === true) print(packageVersion());
  else await runMember(settings);
}

async function runMember(settings: GivenSettings): Promise<void> {
  const { options, unused, warnings } = memberOptionsOf(settings);
  tuneReplicaProcess();
  await runService('etcd', logOptionsOf(settings.flags), (context) => {
    const { logger } = context;
    if (unused.length > 0) logger.warn('settings without effect', { settings: unused.join(',') });
    for (const warning of warnings) logger.warn(warning);
    return withExtendedTimeout(context.clock, () => startEtcdMember(options, context));
  });
}

function readOrFail(args: readonly string[]): GivenSettings {
  try {
    return readSettings(args, process.env);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const fix = error.similarFlag === undefined ? '' : ` Did you mean --${error.similarFlag}?`;
    throw new CommandError(`${error.message}.${fix} See keelson etcd --help.`);
  }
}
