/** Loads the file of `--admission-control-config-file`, and the files that it names. */
import { dirname, resolve } from 'node:path';
import {
  parseAdmissionConfig,
  type AdmissionConfig,
  type PluginSelection,
} from '../../apiserver/admission';
import type { Warn } from '../../apiserver/machinery/config-field';
import { loadConfigFile } from '../../setup/settings/config-file';

/** Which admission plugins run, and how they are configured. */
export interface AdmissionOptions extends PluginSelection {
  /** As `--admission-control-config-file`: Pod Security's defaults and exemptions. */
  readonly admissionControlConfigFile?: string | undefined;
}

/** Returns the plugins' configuration. A relative `path` in the file starts at its folder. */
export function loadAdmissionConfig(options: AdmissionOptions, warn?: Warn): AdmissionConfig {
  const { admissionControlConfigFile: file, disableAdmissionPlugins: disabled = [] } = options;
  if (file === undefined) return {};
  const parseFile = (text: string, warnOfFile: Warn): AdmissionConfig => {
    const config = parseAdmissionConfig(
      text,
      (path, parse) =>
        // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
        loadConfigFile('Pod Security configuration', resolve(dirname(file), path), parse),
      { disabled, warn: warnOfFile },
    );
    if (config.podSecurity === undefined) warnOfFile('no plugin is configured');
    else if (disabled.includes('PodSecurity')) {
      warnOfFile('PodSecurity is configured, but --disable-admission-plugins turns it off');
    }
    return config;
  };
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return loadConfigFile('admission configuration', file, parseFile, warn);
}
