/** Validates an API server's options and files, without starting anything. */
import { selectPlugins } from '../../apiserver/admission';
import { parseTokenFile, type StaticToken } from '../../apiserver/auth';
import {
  featureGatesOf,
  newestVersionFor,
  type FeatureSettings,
  type KubernetesVersion,
} from '../../apiserver/features';
import { parseClusterIpRanges, parseNodePortRange } from '../../apiserver/registry';
import type { Warn } from '../../apiserver/machinery/config-field';
import { parseServiceAddresses } from '../../apiserver/webhook';
import { flagName, unmetRequirement } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { usesExternalAuth } from '../../setup/settings/external-auth-settings';
import type {
  AccessOptions,
  ApiFeatureOptions,
  ApiFileOptions,
} from '../../setup/settings/options';
import { API_SETTINGS } from '../../setup/settings/settings';
import { loadAdmissionConfig, type AdmissionOptions } from './admission-file';
import { loadAuditPolicy } from './audit-log';
import { loadConfigFile } from '../../setup/settings/config-file';
import { parseEncryptionFile } from './encryption-file';
import { controllersOf, workloadsOf } from './selected-controllers';

/** Throws a `CommandError` for an unknown version, gate or plugin, or an invalid value. */
export function checkApiFeatures(options: ApiFeatureOptions): void {
  const unmet = unmetRequirement(API_SETTINGS, options);
  if (unmet !== undefined) {
    throw new CommandError(`--${flagName(unmet.name)} requires --${flagName(unmet.requires)}.`);
  }
  if (!maySuitStoredVersion(options)) checkVersion(options);
  asCommandError(() => {
    selectPlugins(options);
    controllersOf(options);
    workloadsOf(options);
    parseClusterIpRanges(options.serviceClusterIpRange);
    parseNodePortRange(options.serviceNodePortRange);
    parseServiceAddresses(options.serviceAddress);
  });
}

/** Returns the version, the default one if none is given. Throws for a gate that it cannot set. */
export function checkVersion(settings: FeatureSettings): KubernetesVersion {
  return asCommandError(() => featureGatesOf(settings).kubernetesVersion);
}

/** Without a version, a durable cluster keeps its own, which only its store knows. */
function maySuitStoredVersion(settings: FeatureSettings): boolean {
  return settings.kubernetesVersion === undefined && newestVersionFor(settings) !== undefined;
}

function asCommandError<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    throw error instanceof RangeError ? new CommandError(error.message) : error;
  }
}

/** Throws a `CommandError` for a file that an API server would reject. */
export function checkApiFiles(
  options: ApiFileOptions & Partial<AccessOptions> & AdmissionOptions,
  warn?: Warn,
): void {
  const { encryptionProviderConfig: file } = options;
  if (file !== undefined) {
    loadConfigFile('encryption configuration', file, parseEncryptionFile, warn);
  }
  loadAuditPolicy(options, warn);
  loadTokens(options.tokenFile, warn);
  loadAdmissionConfig(options, warn);
  externalAuthModule(options)?.checkExternalAuth(options, warn);
}

/** Loads the code for identity providers and access webhooks, only if the options need it. */
export function externalAuthModule(
  options: Partial<AccessOptions>,
): typeof import('./external-auth') | undefined {
  if (!usesExternalAuth(options)) return undefined;
  return require('./external-auth') as typeof import('./external-auth');
}

/** Returns the static tokens; none without a file. */
export function loadTokens(file: string | undefined, warn?: Warn): readonly StaticToken[] {
  return file === undefined ? [] : loadConfigFile('token file', file, parseTokenFile, warn);
}
