/** Sends expressions as the rules of a CRD. One write reports the outcomes of all of them. */
import { textAt } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { causesOf, failedWith, failureOf, until } from './batch';
import type { Client, Evaluation, Reply, Sender } from './batch';
import type { Subject } from './subject';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const TRUE: Evaluation = { kind: 'value', text: 'true' };

/** A CRD of its own group. Only `v2` has the rules, so `v1` can store what breaks them. */
export class Definition {
  readonly group: string;
  readonly #client: Client;
  readonly #schema: JsonObject;
  readonly #rules: readonly JsonObject[];

  constructor(client: Client, schema: JsonObject, rules: readonly JsonObject[] = []) {
    this.group = `${client.newName()}.cel.example.com`;
    this.#client = client;
    this.#schema = schema;
    this.#rules = rules;
  }

  path(version = 'v1'): string {
    return `/apis/${this.group}/${version}/namespaces/default/crates`;
  }

  object(metadata: JsonObject, spec: Json, version = 'v1'): JsonObject {
    return { apiVersion: `${this.group}/${version}`, kind: 'Crate', metadata, spec };
  }

  tryOut(): Promise<Reply> {
    return this.#client.request('POST', `${DEFINITIONS}?dryRun=All`, this.#manifest());
  }

  async install(): Promise<void> {
    await this.#client.create(DEFINITIONS, this.#manifest());
    await until(
      () => this.#client.request('GET', this.path()),
      ({ code }) => code === 200,
    );
  }

  #manifest(): JsonObject {
    const version = (name: string, spec: JsonObject): JsonObject => ({
      name,
      served: true,
      storage: name === 'v1',
      schema: { openAPIV3Schema: { type: 'object', properties: { spec } } },
    });
    const ruled = { ...this.#schema, 'x-kubernetes-validations': this.#rules };
    const versions = [version('v1', this.#schema), version('v2', ruled)];
    return {
      metadata: { name: `crates.${this.group}` },
      spec: {
        group: this.group,
        scope: 'Namespaced',
        names: { plural: 'crates', kind: 'Crate' },
        versions: this.#rules.length === 0 ? versions.slice(0, 1) : versions,
      },
    };
  }
}

/** Runs rules on a create, and on an update with `oldSelf`. */
export function ruleSender(client: Client, { schema, created, updated }: Subject): Sender {
  const define = (expressions: readonly string[]): Definition =>
    new Definition(client, schema, expressions.map(ruleOf));
  return {
    batchSize: 200,
    compile: async (expressions) => causesOf(await define(expressions).tryOut()),
    async run(expressions) {
      const definition = define(expressions);
      const path = definition.path('v2');
      const patch = [{ op: 'replace', path: '/spec', value: updated }];
      await definition.install();
      const [, create] = await Promise.all([
        client.create(definition.path(), definition.object({ name: 'old' }, created)),
        client.request(
          'POST',
          `${path}?dryRun=All`,
          definition.object({ name: 'new' }, created, 'v2'),
        ),
      ]);
      const update = await client.request('PATCH', `${path}/old?dryRun=All`, patch);
      const creates = outcomesOf(create);
      const updates = outcomesOf(update);
      return expressions.map((_, i) => ({
        CREATE: creates.get(i) ?? TRUE,
        UPDATE: updates.get(i) ?? TRUE,
      }));
    },
  };
}

/** A rule whose message is its index. */
export function ruleOf(rule: string, index: number): JsonObject {
  const isOptional = rule.includes('oldSelf') && !/oldSelf(?!\.\?|\.value\()/.test(rule);
  return { rule, message: `#${index}`, optionalOldSelf: isOptional || undefined };
}

/** The rules that did not hold, by the index in their message. */
function outcomesOf(reply: Reply): ReadonlyMap<number, Evaluation> {
  const entries = causesOf(reply).map((cause): [number, Evaluation] => {
    const [, text, index] = /^(.*)#(\d+)$/s.exec(textAt(cause, 'message')) ?? [];
    if (text === undefined || text.includes('no further validation rules')) throw failureOf(reply);
    const problem = /^Invalid value: "\w*": (.*) (?:evaluating|for) rule: $/s.exec(text)?.[1];
    return [
      Number(index),
      problem === undefined ? { kind: 'value', text: 'false' } : failedWith(problem),
    ];
  });
  return new Map(entries);
}
