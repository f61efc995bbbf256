/** Flags of an API server; `keelson up` and `serve` hand them on to each of their own. */
import type { Option } from 'commander';
import { EXTERNAL_AUTH_SETTINGS } from '../../setup/settings/external-auth-settings';
import {
  ACCESS_SETTINGS,
  FEATURE_SETTINGS,
  FILE_SETTINGS,
  IMAGE_SETTINGS,
  WORKLOAD_SETTINGS,
} from '../../setup/settings/settings';
import { flagsOf } from './setting-flags';

/** `--image` and `--image-level`. */
export function imageOptions(): readonly Option[] {
  return flagsOf(IMAGE_SETTINGS).map((option) => option.implies({ workloads: true }));
}

/** The flags of an API server, by their heading in the help. */
export function apiOptionGroups(): Readonly<Record<string, readonly Option[]>> {
  return {
    Workloads: flagsOf(WORKLOAD_SETTINGS),
    Access: flagsOf(ACCESS_SETTINGS),
    'Identity providers and webhooks': flagsOf(EXTERNAL_AUTH_SETTINGS),
    'API features': flagsOf(FEATURE_SETTINGS),
    'Encryption and audit': flagsOf(FILE_SETTINGS),
  };
}
