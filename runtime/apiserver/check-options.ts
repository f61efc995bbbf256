/** Validates an API server's options and files, without starting anything. */
import { selectPlugins } from '../../apiserver/admission';
import { parseTokenFile, type StaticToken } from '../../apiserver/auth';
import { featureGatesOf } from '../../apiserver/features';
import { parseClusterIpRanges } from '../../apiserver/registry';
import { parseEncryptionConfig } from '../../apiserver/storage';
import { parseServiceAddresses } from '../../apiserver/webhook';
import { flagName, unmetRequirement } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import type { ApiFeatureOptions, ApiFileOptions } from '../options';
import { API_SETTINGS } from '../settings';
import { loadAuditPolicy } from './audit-log';
import { loadConfigFile } from './config-file';
import { controllersOf, workloadsOf } from './selected-controllers';

/** Throws a `CommandError` for an unknown version, gate, plugin or the like, or an invalid value. */
export function checkApiFeatures(options: ApiFeatureOptions): void {
  const unmet = unmetRequirement(API_SETTINGS, options);
  if (unmet !== undefined) {
    throw new CommandError(`--${flagName(unmet.name)} requires --${flagName(unmet.requires)}.`);
  }
  try {
    featureGatesOf(options);
    selectPlugins(options);
    controllersOf(options);
    workloadsOf(options);
    parseClusterIpRanges(options.serviceClusterIpRange);
    parseServiceAddresses(options.serviceAddress);
  } catch (error) {
    throw error instanceof RangeError ? new CommandError(error.message) : error;
  }
}

/** Throws a `CommandError` for a file that an API server would reject. */
export function checkApiFiles(options: ApiFileOptions & { readonly tokenFile?: string }): void {
  const { encryptionProviderConfig: file } = options;
  if (file !== undefined) loadConfigFile('encryption configuration', file, parseEncryptionConfig);
  loadAuditPolicy(options);
  loadTokens(options.tokenFile);
}

/** Returns the static tokens; none without a file. */
export function loadTokens(file: string | undefined): readonly StaticToken[] {
  return file === undefined ? [] : loadConfigFile('token file', file, parseTokenFile);
}
