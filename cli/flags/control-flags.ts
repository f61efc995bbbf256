/** Flags of the commands that call the `/keelson/v1/` routes. */
import { Option } from 'commander';
import { dataDirOption } from './flags';

/** `keelson run` sets it, so that the commands inside find its server. */
export const DATA_DIR_VARIABLE = 'KEELSON_DATA_DIR';

/** The flags of `TargetOptions`. */
export function controlOptions(): readonly Option[] {
  const dataDir = dataDirOption();
  return [
    // Not `env()`, whose value would conflict with --kubeconfig.
    dataDir.default(process.env[DATA_DIR_VARIABLE] || dataDir.defaultValue),
    new Option('--kubeconfig <file>', 'kubeconfig of the server, instead of --data-dir').conflicts(
      'dataDir',
    ),
    new Option('--context <name>', 'kubeconfig context (default: the current one)'),
  ];
}
