/**
 * Sends expressions as the validations, match conditions or mutations of a policy. A response shows
 * one outcome only, so each expression is guarded by a user name, and gets requests of its own.
 */
import { objectAt, textAt } from '../../../../apiserver/machinery/fields';
import { stringifyJson } from '../../../../apiserver/machinery/json';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { causesOf, failedWith, until } from './batch';
import type { Client, Evaluation, Evaluations, Reply, Sender } from './batch';
import type { Site } from './generator';
import { POLICY_VARIABLES } from './grammar';
import type { Definition } from './rules';
import { SUBJECT } from './subject';

const API = '/apis/admissionregistration.k8s.io/v1';
const USER = 'request.userInfo.username';
/** The policy denies or mutates the requests of this user, which shows that it is in effect. */
const PROBE = 'probe';

interface PolicyForm {
  readonly resource: string;
  readonly operations: readonly string[];
  /** The fields of a policy with these expressions. If guarded, only user `e0` runs the first. */
  spec(expressions: readonly string[], isGuarded: boolean): JsonObject;
  readonly binding: JsonObject;
  outcome(reply: Reply): Evaluation;
}

const guarded = (expression: string, i: number): string => `${USER} != 'e${i}' || (${expression})`;

function verdict({ code, body }: Reply, isDenialTrue: boolean): Evaluation {
  const message = textAt(body, 'message');
  if (code >= 300 && !message.endsWith('denied request: denied')) return errorOutcome(message);
  return { kind: 'value', text: String(code >= 300 === isDenialTrue) };
}

function errorOutcome(message: string): Evaluation {
  return failedWith(message.replace(/^.*(resulted in error|denied request): /s, ''));
}

const VALIDATING = {
  resource: 'validatingadmissionpolic',
  operations: ['CREATE', 'UPDATE', 'DELETE'],
  binding: { validationActions: ['Deny'] },
};

/** A mutation whose expression `wrap` makes of a value for `spec.out`. */
function mutating(patchType: string, field: string, wrap: (value: string) => string): PolicyForm {
  return {
    resource: 'mutatingadmissionpolic',
    operations: ['CREATE', 'UPDATE'],
    binding: {},
    spec(expressions, isGuarded) {
      const patches = expressions.map(wrap);
      const choices = patches.map((patch, i) => `${USER} == 'e${i}' ? ${patch} : `);
      const texts = isGuarded ? [choices.join('') + wrap(`'${PROBE}'`)] : patches;
      return {
        variables: POLICY_VARIABLES,
        reinvocationPolicy: 'Never',
        mutations: texts.map((expression) => ({ patchType, [field]: { expression } })),
      };
    },
    outcome: ({ code, body }) =>
      code < 300
        ? { kind: 'value', text: stringifyJson(objectAt(body, 'spec')['out'] ?? null) }
        : errorOutcome(textAt(body, 'message')),
  };
}

const FORMS: Readonly<Record<Exclude<Site, 'rule' | 'cost'>, PolicyForm>> = {
  validation: {
    ...VALIDATING,
    spec: (expressions, isGuarded) => ({
      variables: POLICY_VARIABLES,
      validations: [
        ...(isGuarded ? expressions.map(guarded) : expressions),
        `${USER} != '${PROBE}'`,
      ].map((expression) => ({ expression, message: 'denied' })),
    }),
    outcome: (reply) => verdict(reply, false),
  },
  condition: {
    ...VALIDATING,
    spec: (expressions, isGuarded) => ({
      matchConditions: (isGuarded ? expressions.map(guarded) : expressions).map(
        (expression, i) => ({
          name: `c${i}`,
          expression,
        }),
      ),
      validations: [{ expression: 'false', message: 'denied' }],
    }),
    outcome: (reply) => verdict(reply, true),
  },
  patch: mutating(
    'JSONPatch',
    'jsonPatch',
    (value) => `[JSONPatch{op: 'add', path: '/spec/out', value: ${value}}]`,
  ),
  configuration: mutating(
    'ApplyConfiguration',
    'applyConfiguration',
    (value) => `Object{spec: Object.spec{out: ${value}}}`,
  ),
};

/** Runs expressions on writes of a kind without rules, which must be installed. */
export function policySender(
  client: Client,
  site: Exclude<Site, 'rule' | 'cost'>,
  kind: Definition,
): Sender {
  const form = FORMS[site];
  const policies = `${API}/${form.resource}ies`;
  const bindings = `${API}/${form.resource}ybindings`;
  const policyOf = (
    name: string,
    expressions: readonly string[],
    isGuarded: boolean,
  ): JsonObject => {
    const { operations } = form;
    const rule = {
      apiGroups: [kind.group],
      apiVersions: ['v1'],
      resources: ['crates'],
      operations,
    };
    const matchConstraints = {
      resourceRules: [rule],
      objectSelector: { matchLabels: { batch: name } },
    };
    // No binding names a parameter, so `params` is null.
    const paramKind = { apiVersion: 'v1', kind: 'ConfigMap' };
    return {
      metadata: { name },
      spec: { matchConstraints, paramKind, ...form.spec(expressions, isGuarded) },
    };
  };
  return {
    // A policy has at most 64 match conditions.
    batchSize: 64,
    compile: async (expressions) =>
      causesOf(
        await client.request('POST', `${policies}?dryRun=All`, policyOf('a', expressions, false)),
      ),
    async run(expressions) {
      const name = client.newName();
      await client.create(
        kind.path(),
        kind.object({ name, labels: { batch: name } }, SUBJECT.created),
      );
      await client.create(policies, policyOf(name, expressions, true));
      await client.create(bindings, {
        metadata: { name },
        spec: { policyName: name, ...form.binding },
      });
      const write = writer(client, kind, name);
      await until(
        () => write('UPDATE', PROBE),
        (reply) =>
          /denied request: denied$|"probe"/.test(
            textAt(reply.body, 'message') || form.outcome(reply).text,
          ),
      );
      const results: Evaluations[] = [];
      for (const i of expressions.keys()) {
        const outcomes: Record<string, Evaluation> = {};
        for (const operation of form.operations) {
          outcomes[operation] = form.outcome(await write(operation, `e${i}`));
        }
        results.push(outcomes);
      }
      for (const path of [bindings, policies]) await client.request('DELETE', `${path}/${name}`);
      return results;
    },
  };
}

/** Sends dry runs that the policy `batch` matches. */
function writer(client: Client, kind: Definition, batch: string) {
  const stored = `${kind.path()}/${batch}?dryRun=All`;
  const object = kind.object({ name: 'new', labels: { batch } }, SUBJECT.created);
  const patch = [{ op: 'replace', path: '/spec', value: SUBJECT.updated }];
  return (operation: string, user: string): Promise<Reply> => {
    if (operation === 'CREATE')
      return client.request('POST', `${kind.path()}?dryRun=All`, object, user);
    if (operation === 'UPDATE') return client.request('PATCH', stored, patch, user);
    return client.request('DELETE', stored, undefined, user);
  };
}
