/** What runbooks pass to the restore of etcdutl or etcdctl, and keelson's help need not list. */
import { Option } from 'commander';

/** The WAL is always in the data directory, and a restore connects to nothing. */
const WITHOUT_EFFECT = [
  '--wal-dir',
  '--initial-memory-map-size',
  '-w, --write-out',
  '--endpoints',
  '--cacert',
  '--cert',
  '--key',
  '--user',
  '--password',
  '--dial-timeout',
  '--command-timeout',
  '--keepalive-time',
  '--keepalive-timeout',
];
const SWITCHES = { skipHashCheck: '--skip-hash-check', markCompacted: '--mark-compacted' };

/** The flags without effect, and Go's spelling of switches: `--skip-hash-check=true`. */
export function etcdutlOptions(): readonly Option[] {
  const ignored = WITHOUT_EFFECT.map((flag) => new Option(`${flag} <value>`));
  const switches = Object.entries(SWITCHES).flatMap(([name, flag]) =>
    [true, false].map((value) => new Option(`${flag}=${value}`).implies({ [name]: value })),
  );
  return [...ignored, new Option('--debug'), ...switches].map((option) => option.hideHelp());
}
