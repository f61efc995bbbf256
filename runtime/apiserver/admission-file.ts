/** Loads the file of `--admission-control-config-file`, and the files that it names. */
import {
  parseAdmissionConfig,
  selectPlugins,
  type AdmissionConfig,
  type PluginSelection,
} from '../../apiserver/admission';
import type { Warn } from '../../apiserver/machinery/config-field';
import { CommandError } from '../../base/failure';
import { besideFile, loadConfigFile, type NamedFiles } from '../../setup/settings/config-file';

/** Which admission plugins run, and how they are configured. */
export interface AdmissionOptions extends PluginSelection {
  /** As `--admission-control-config-file`: the configurations of plugins such as PodSecurity. */
  readonly admissionControlConfigFile?: string | undefined;
}

/** Returns the plugins' configuration. A relative `path` in the file starts at its folder. */
export function loadAdmissionConfig(
  options: AdmissionOptions & NamedFiles,
  warn?: Warn,
): AdmissionConfig {
  const { admissionControlConfigFile: file, locateNamed = besideFile } = options;
  const running = selectPlugins(options);
  const config = file === undefined ? {} : loadFile(file, { running, locateNamed, warn });
  if (running.includes('EventRateLimit') && config.EventRateLimit === undefined) {
    throw new CommandError(
      'The admission plugin EventRateLimit needs its limits in --admission-control-config-file.',
    );
  }
  return config;
}

interface Loading extends Required<NamedFiles> {
  readonly running: readonly string[];
  readonly warn: Warn | undefined;
}

function loadFile(file: string, { running, locateNamed, warn }: Loading): AdmissionConfig {
  const parseFile = (text: string, warnOfFile: Warn): AdmissionConfig => {
    const config = parseAdmissionConfig(
      text,
      (path, parse, plugin) =>
        // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
        loadConfigFile(`${plugin} configuration`, locateNamed(file, path), parse),
      { running, warn: warnOfFile },
    );
    if (Object.keys(config).length === 0) warnOfFile('no plugin is configured');
    return config;
  };
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return loadConfigFile('admission configuration', file, parseFile, warn);
}
