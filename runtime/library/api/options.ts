/** The options of the public `createApiServer`, and their validation. */
import { DEFAULT_API_SERVER_LIMITS, type ApiServerOptions as Parts } from '../../../apiserver';
import { DEFAULT_CACHER_LIMITS } from '../../../apiserver/cacher';
import { CONTROLLER_NAMES } from '../../../apiserver/controllers';
import {
  BOOLEAN,
  checkFields,
  FUNCTION,
  isRecord,
  oneOf,
  required,
  STRING,
  STRINGS,
  type Rule,
} from '../../../base/arguments/check-fields';
import { offeredBy, rulesOf } from '../../../base/arguments/settings';
import type { WorkloadOptions } from '../../../workloads';
import { API_SETTINGS } from '../../../setup/settings/settings';

export interface ApiServerOptions extends Omit<
  Parts,
  'https' | 'workloads' | 'sliceClock' | 'isStoreInMemory' | 'withoutCustomResourceHistory'
> {
  /**
   * Calls webhooks, aggregated API servers and Pods. By default the server has a `NodeHttpsClient`
   * of its own. If you pass one, you close it.
   */
  readonly https?: Parts['https'] | undefined;
  /** Runs the simulated controllers, scheduler and kubelet too; false by default. */
  readonly workloads?: boolean | WorkloadOptions | undefined;
}

/** Only the store has no default. */
export type CreateApiServerOptions = Pick<ApiServerOptions, 'kv'> & Partial<ApiServerOptions>;

const CALLER = 'createApiServer';
const OBJECT: Rule = { expected: 'an object', accepts: isRecord };
const TEXT: Rule = { expected: 'a string', accepts: (value) => typeof value === 'string' };
const AMOUNT: Rule = {
  expected: 'a number that is not negative',
  accepts: (value) => typeof value === 'number' && value >= 0,
};

function withMethods(what: string, ...names: readonly string[]): Rule {
  return {
    expected: `${what}, with the methods ${names.join(', ')}`,
    accepts: (value) => isRecord(value) && names.every((name) => typeof value[name] === 'function'),
  };
}

function arrayOf(...values: readonly string[]): Rule {
  const item = oneOf(...values);
  return {
    expected: `an array of ${item.expected}`,
    accepts: (value) => Array.isArray(value) && value.every(item.accepts),
  };
}

const CLOCK = withMethods('a clock', 'monotonicMs', 'wallMs', 'after');

const RULES: Readonly<Record<keyof ApiServerOptions, Rule>> = {
  kv: required(withMethods('a store', 'get', 'list', 'optimisticPut', 'txn', 'watch')),
  clock: CLOCK,
  clusterClock: CLOCK,
  random: withMethods('a random source', 'fork'),
  logger: withMethods('a logger', 'debug', 'info', 'warn', 'error'),
  readApiFile: FUNCTION,
  authenticators: FUNCTION,
  allowAnonymous: BOOLEAN,
  authorizer: FUNCTION,
  serviceAccountTokens: OBJECT,
  admissionPlugins: FUNCTION,
  control: OBJECT,
  limits: OBJECT,
  cacheLimits: OBJECT,
  keyPrefix: TEXT,
  name: TEXT,
  authorities: OBJECT,
  frontProxy: OBJECT,
  emptyNamespaces: BOOLEAN,
  controllers: arrayOf(...CONTROLLER_NAMES),
  workloads: {
    expected: 'a boolean or an object',
    accepts: (value) => typeof value === 'boolean' || isRecord(value),
  },
  leadership: withMethods('an election', 'run'),
  whenPopulated: FUNCTION,
  bootstrap: arrayOf('defaults', 'keptObjects'),
  https: OBJECT,
  apiserverCount: AMOUNT,
  withoutCache: BOOLEAN,
  encryption: OBJECT,
  undecodable: oneOf('reject', 'report', 'allow'),
  withoutDefaultRequestLimits: BOOLEAN,
  auditLog: OBJECT,
  flags: OBJECT,
  ...rulesOf(offeredBy(API_SETTINGS, 'library')),
};

/** The rules of the options that are objects of options. */
const NESTED_RULES = {
  limits: amounts(DEFAULT_API_SERVER_LIMITS),
  cacheLimits: amounts(DEFAULT_CACHER_LIMITS),
  authorities: { clients: TEXT, serving: TEXT },
  control: { faults: BOOLEAN, members: OBJECT, routes: FUNCTION, onWrite: FUNCTION },
};

const WORKLOAD_RULES = {
  controllers: STRINGS,
  nodes: OBJECT,
  certManager: OBJECT,
  runtime: OBJECT,
};

const NODE_RULES = {
  count: AMOUNT,
  named: { expected: 'an array', accepts: Array.isArray },
  cpu: STRING,
  memory: STRING,
  pods: AMOUNT,
};

/** Returns the options that are set. Throws a `TypeError` that names the first wrong one. */
export function readOptions(given: CreateApiServerOptions): CreateApiServerOptions {
  const options = checkFields(CALLER, given, RULES);
  if (typeof options.workloads === 'object') checkWorkloads(options.workloads);
  const nested = Object.entries(NESTED_RULES)
    .filter(([name]) => name in options)
    .map(([name, rules]) => {
      const fields = options[name as keyof typeof NESTED_RULES] as object;
      return [name, checkFields(`${CALLER}: ${name}`, fields, rules)] as const;
    });
  return { ...options, ...Object.fromEntries(nested) };
}

function checkWorkloads(workloads: WorkloadOptions): void {
  const { nodes = {} } = checkFields(`${CALLER}: workloads`, workloads, WORKLOAD_RULES);
  checkFields(`${CALLER}: workloads.nodes`, nodes, NODE_RULES);
}

function amounts(defaults: object): Record<string, Rule> {
  return Object.fromEntries(Object.keys(defaults).map((name) => [name, AMOUNT]));
}
