/**
 * Finds the estimated cost of rules. A server shows a cost only as a factor of the limit that it
 * exceeds, with six decimals up to 1.5. So each rule is padded to just above the limit, and the
 * factor is then one plus a millionth of its cost. Above 500,000 it shows tenths, up to 100.
 */
import { textAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { causesOf, failureOf, type Client, type Evaluation, type Sender } from './batch';
import { Definition, ruleOf } from './rules';
import type { Subject } from './subject';

const PADDING = { type: 'array', maxItems: 1_000_000, items: { type: 'integer' } };

/** Sends rules in dry runs only. The value of each is the factor of its cost. */
export function costSender(client: Client, { schema }: Subject): Sender {
  const properties = { ...(schema['properties'] as JsonObject), padding: PADDING };
  const causesFor = async (expressions: readonly string[]): Promise<readonly JsonObject[]> => {
    const rules = expressions.map((text, i) => ruleOf(`0 in self.padding || (${text})`, i));
    const entry = { ...schema, properties, 'x-kubernetes-validations': rules };
    const spec = { type: 'object', maxProperties: 10, additionalProperties: entry };
    return causesOf(await new Definition(client, spec).tryOut());
  };
  const factorOf = (cause: JsonObject): string | undefined =>
    /^Forbidden: estimated rule cost .* factor of (.*?x) /.exec(textAt(cause, 'message'))?.[1];
  return {
    batchSize: 200,
    compile: async (expressions) =>
      (await causesFor(expressions)).filter((cause) => factorOf(cause) === undefined),
    async run(expressions) {
      const factors = new Map<number, Evaluation>();
      for (const cause of await causesFor(expressions)) {
        const index = /\[(\d+)\]\.rule$/.exec(textAt(cause, 'field'))?.[1];
        const text = factorOf(cause);
        if (text !== undefined) factors.set(Number(index), { kind: 'value', text });
      }
      return expressions.map((_, i) => {
        const ESTIMATE = factors.get(i);
        if (ESTIMATE === undefined) throw failureOf({ code: 422, body: 'no cost is shown' });
        return { ESTIMATE };
      });
    },
  };
}
