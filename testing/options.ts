/** The options of `startKeelson` and `addUser`. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  checkFields,
  FUNCTION,
  isOptions,
  isRecord,
  oneOf,
  PORT,
  STRING,
  STRINGS,
  type Rule,
} from '../base/arguments/check-fields';
import { isManifestText } from '../runtime/manifests/manifest';

/** Where the test's webhook server will listen. */
export interface WebhookOptions {
  /** `127.0.0.1` by default. */
  readonly host?: string;
  /** A free port by default. */
  readonly port?: number;
}

/** Options of `startKeelson`. Most are named after the flags of `keelson up`. */
export interface KeelsonOptions {
  /** Files, folders, YAML or JSON text and Kubernetes objects to install. A reset keeps them. */
  readonly manifests?: readonly (string | URL | object)[];
  /** Points the manifests' webhooks at a local port, and provides a certificate for it. */
  readonly webhooks?: boolean | WebhookOptions;
  /** Each is `*`, `name` or `-name`. All run by default; `false` is like envtest. */
  readonly controllers?: boolean | readonly string[];
  readonly enableAdmissionPlugins?: readonly string[];
  readonly disableAdmissionPlugins?: readonly string[];
  /** `RBAC` by default. */
  readonly authorizationMode?: 'RBAC' | 'AlwaysAllow';
  /** True by default. */
  readonly anonymousAuth?: boolean;
  /** A CIDR, or two with a comma for dual stack. */
  readonly serviceClusterIpRange?: string;
  /** Where the Services of webhooks and APIServices run, each as `NAMESPACE/NAME=HOST:PORT`. */
  readonly serviceAddress?: readonly string[];
  /** On 127.0.0.1; a free port by default. */
  readonly port?: number;
  /** Receives the server's warnings and errors, one line each. They are discarded by default. */
  readonly log?: (line: string) => void;
}

/** Options of `addUser`. */
export interface UserOptions {
  readonly name: string;
  readonly groups?: readonly string[];
}

/** The options that `startKeelson` and `startCluster` share. */
export const API_OPTION_RULES = {
  controllers: {
    expected: 'a boolean or an array of names',
    accepts: (value) => typeof value === 'boolean' || STRINGS.accepts(value),
  },
  enableAdmissionPlugins: STRINGS,
  disableAdmissionPlugins: STRINGS,
  authorizationMode: oneOf('RBAC', 'AlwaysAllow'),
  anonymousAuth: oneOf(true, false),
  serviceClusterIpRange: STRING,
  serviceAddress: STRINGS,
  port: PORT,
} satisfies Record<string, Rule>;

/** Validates options, and encodes them for the server's thread. Throws a `TypeError`. */
export function encodeOptions(options: KeelsonOptions): string {
  checkFields('startKeelson', options, {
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
    log: FUNCTION,
  });
  if (typeof options.webhooks === 'object') {
    checkFields('startKeelson webhooks', options.webhooks, { host: STRING, port: PORT });
  }
  // JSON, unlike a structured clone, treats dates and undefined fields as any client would.
  return JSON.stringify({ ...options, manifests: options.manifests?.map(pathOrObject) });
}

/** Throws a `TypeError` for invalid options. */
export function checkUser(user: UserOptions): void {
  checkFields('addUser', user, { name: { ...STRING, isRequired: true }, groups: STRINGS });
}

/** The `controllers` option in the form of the `--controllers` flag. */
export function controllerTerms({
  controllers = true,
}: Pick<KeelsonOptions, 'controllers'>): readonly string[] {
  if (typeof controllers !== 'boolean') return controllers;
  return controllers ? ['*'] : [];
}

function pathOrObject(source: string | URL | object): string | object {
  if (typeof source === 'string') return isManifestText(source) ? source : resolve(source);
  return source instanceof URL ? fileURLToPath(source.href) : source;
}
