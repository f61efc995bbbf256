/** The options of the public `createApiServer`, and their validation. */
import { DEFAULT_API_SERVER_LIMITS, type ApiServerOptions } from '../../apiserver';
import { DEFAULT_CACHER_LIMITS } from '../../apiserver/cacher';
import { CONTROLLER_NAMES } from '../../apiserver/controllers';
import {
  BOOLEAN,
  checkFields,
  FUNCTION,
  isRecord,
  oneOf,
  required,
  STRING,
  type Rule,
} from '../../base/arguments/check-fields';
import { offeredBy, rulesOf } from '../../base/arguments/settings';
import { API_SETTINGS } from '../settings';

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
  kv: required(withMethods('a store', 'get', 'list', 'optimisticPut', 'watch')),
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
  name: STRING,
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
  auditLog: OBJECT,
  flags: OBJECT,
  ...rulesOf(offeredBy(API_SETTINGS, 'library')),
};

/** Throws a `TypeError` that names the first wrong option. */
export function checkOptions(options: CreateApiServerOptions): void {
  checkFields(CALLER, options, RULES);
  const { limits = {}, cacheLimits = {}, control = {}, authorities = {} } = options;
  checkFields(`${CALLER}: limits`, limits, amounts(DEFAULT_API_SERVER_LIMITS));
  checkFields(`${CALLER}: cacheLimits`, cacheLimits, amounts(DEFAULT_CACHER_LIMITS));
  checkFields(`${CALLER}: authorities`, authorities, { clients: TEXT, serving: TEXT });
  const controlRules = { faults: BOOLEAN, members: OBJECT, routes: FUNCTION, onWrite: FUNCTION };
  checkFields(`${CALLER}: control`, control, controlRules);
}

function amounts<Limits extends object>(defaults: Limits): Record<keyof Limits, Rule> {
  const entries = Object.keys(defaults).map((name) => [name, AMOUNT]);
  return Object.fromEntries(entries) as Record<keyof Limits, Rule>;
}
