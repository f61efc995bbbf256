/** The options of `startKeelson` and `addUser`. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  checkFields,
  FUNCTION,
  isOptions,
  isRecord,
  PORT,
  STRING,
  STRINGS,
  type Rule,
} from '../base/arguments/check-fields';
import {
  offeredBy,
  rulesOf,
  unmetRequirement,
  type GivenOptions,
  type OfferedBy,
} from '../base/arguments/settings';
import { isManifestText } from './manifests/manifest';
import type { ImageOptions } from '../setup/settings/options';
import { API_SETTINGS, IMAGE_SETTINGS, runsImages } from '../setup/settings/settings';

/** Where the test's webhook server will listen. */
export interface WebhookOptions {
  /** `127.0.0.1` by default. */
  readonly host?: string;
  /** A free port by default. */
  readonly port?: number;
}

/** The options that `startKeelson` and `startCluster` share, named after flags of `keelson up`. */
export interface ApiOptions extends GivenOptions<OfferedBy<typeof API_SETTINGS, 'kit'>> {
  /** On 127.0.0.1; a free port by default. */
  readonly port?: number;
}

/** Options of `startKeelson`. */
export interface KeelsonOptions extends ApiOptions, ImageOptions {
  /** Files, folders, YAML or JSON text and Kubernetes objects to install. A reset keeps them. */
  readonly manifests?: readonly (string | URL | object)[];
  /** Points the manifests' webhooks at a local port, and provides a certificate for it. */
  readonly webhooks?: boolean | WebhookOptions;
  /**
   * Receives the server's warnings and errors, one line each. They are discarded by default.
   * Repeats are only counted, for a minute or until `reset()` or `stop()`.
   */
  readonly log?: (line: string) => void;
}

/** Options of `addUser`. */
export interface UserOptions {
  readonly name: string;
  readonly groups?: readonly string[];
}

export const API_OPTION_RULES = { ...rulesOf(offeredBy(API_SETTINGS, 'kit')), port: PORT };

/** The rules of {@link KeelsonOptions}. */
export const OPTION_RULES: Record<keyof KeelsonOptions, Rule> = {
  manifests: {
    expected: 'an array of paths, YAML strings and objects',
    accepts: (value) =>
      Array.isArray(value) &&
      value.every((each) => STRING.accepts(each) || each instanceof URL || isOptions(each)),
  },
  webhooks: {
    expected: 'a boolean or { host, port }',
    accepts: (value) => typeof value === 'boolean' || isRecord(value),
  },
  ...API_OPTION_RULES,
  ...rulesOf(IMAGE_SETTINGS),
  log: FUNCTION,
};

/** Throws a `TypeError` for an option that is set without the one that it requires. */
export function checkRequirements(caller: string, options: ApiOptions): void {
  const unmet = unmetRequirement({ ...API_SETTINGS, ...IMAGE_SETTINGS }, options);
  if (unmet === undefined) return;
  throw new TypeError(`${caller}: "${unmet.name}" requires "${unmet.requires}"`);
}

/** Validates options, and encodes them for the server's thread. Throws a `TypeError`. */
export function encodeOptions(given: KeelsonOptions): string {
  const checked = checkFields('startKeelson', given, OPTION_RULES);
  const options = runsImages(checked)
    ? { ...checked, images: checked.images ?? {}, workloads: checked.workloads ?? true }
    : checked;
  checkRequirements('startKeelson', options);
  const webhooks =
    typeof options.webhooks === 'object'
      ? checkFields('startKeelson webhooks', options.webhooks, { host: STRING, port: PORT })
      : options.webhooks;
  // JSON, unlike a structured clone, treats dates and undefined fields as any client would.
  return JSON.stringify({
    ...options,
    webhooks,
    manifests: options.manifests?.map(pathOrObject),
    // The thread's own copy dates from its first server.
    env: options.images && process.env,
  });
}

/** Returns a copy, or throws a `TypeError` for invalid options. */
export function checkUser(user: UserOptions): UserOptions {
  return checkFields('addUser', user, { name: { ...STRING, isRequired: true }, groups: STRINGS });
}

function pathOrObject(source: string | URL | object): string | object {
  if (typeof source === 'string') return isManifestText(source) ? source : resolve(source);
  return source instanceof URL ? fileURLToPath(source.href) : source;
}
