/** Flags of the commands that call the `/keelson/v1/` routes. */
import { Option } from 'commander';
import { DATA_DIR_VARIABLE } from '../../runtime/cluster-settings';
import { dataDirOption } from './flags';

/** The flags of `TargetOptions`. */
export function controlOptions(): readonly Option[] {
  const dataDir = dataDirOption();
  return [
    // Not `env()`, whose value would conflict with --kubeconfig.
    dataDir.default(process.env[DATA_DIR_VARIABLE] || dataDir.defaultValue),
    new Option('--kubeconfig <file>', 'kubeconfig of the server, instead of --data-dir').conflicts(
      'dataDir',
    ),
    new Option('--context <name>', 'kubeconfig context (default: the current one), or kind-NAME'),
  ];
}
