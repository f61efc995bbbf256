/** Sends generated CEL expressions to both servers, and compares the outcomes. */
import pMap from 'p-map';
import { SeededRandom } from '../../../../base/ports/random';
import type { Server } from '../servers/server';
import { allowanceFor } from './allowed-differences';
import { Client, send, type Evaluation, type Evaluations, type Sender } from './batch';
import { costSender } from './costs';
import { ExpressionGenerator, SITES, type Site } from './generator';
import { policySender } from './policies';
import { Definition, ruleSender } from './rules';
import { SUBJECT } from './subject';

/** kube-apiserver needs seconds to serve a new CRD or policy, so batches run concurrently. */
const BATCHES_AT_ONCE = 8;
/** A rule shares its requests with a whole batch, so rules are the cheapest. */
const SHARES: Readonly<Record<Site, number>> = {
  rule: 0.35,
  cost: 0.25,
  validation: 0.15,
  condition: 0.1,
  patch: 0.1,
  configuration: 0.05,
};

/** The comparison of one expression. */
export interface ExpressionResult {
  readonly site: Site;
  readonly expression: string;
  /** The outcomes on kube-apiserver. */
  readonly outcomes: Evaluations;
  /** The first operation with another outcome, or else with another error text. */
  readonly difference: Difference | undefined;
}

/** Two outcomes of one expression. */
export interface Difference {
  readonly operation: string;
  readonly keelson: Evaluation | undefined;
  readonly reference: Evaluation | undefined;
  readonly isWording: boolean;
  /** The reason for which it is allowed, if it is. */
  readonly allowance: string | undefined;
}

/** What the two servers of a comparison have. */
export interface Features {
  /** Whether both serve mutating policies. */
  readonly hasMutations: boolean;
  /** False if only one accepts `sort`, `slice` and the like. */
  readonly hasListExtensions: boolean;
  /** The version of the real server, such as `1.34.3`. */
  readonly version?: string;
}

/**
 * Bugs of one patch release, which later patches fix and keelson does not copy. A wrong value can
 * surface anywhere in an expression, so such expressions are not sent.
 */
const DEFECTS: Readonly<Record<string, RegExp>> = {
  // `cidr('::/0').containsCIDR('2001:db8::/32')` is false.
  '1.32.3': /containsCIDR/,
};

/** About `count` distinct expressions, by site. They include what a version must reject. */
export function generate(
  seed: string,
  count: number,
  { hasMutations, hasListExtensions, version = '' }: Features,
): ReadonlyMap<Site, readonly string[]> {
  const sites: readonly Site[] = hasMutations ? SITES : SITES.slice(0, -2);
  const total = sites.reduce((sum, site) => sum + SHARES[site], 0);
  const entries = sites.map((site) => {
    const generator = new ExpressionGenerator(new SeededRandom(`${seed} ${site}`), site, {
      hasListExtensions,
    });
    const expressions = new Set<string>();
    while (expressions.size < (count * SHARES[site]) / total) {
      const expression = generator.next();
      if (DEFECTS[version]?.test(expression) !== true) expressions.add(expression);
    }
    return [site, [...expressions]] as const;
  });
  return new Map(entries);
}

/** Runs the expressions of each site on both servers. */
export async function compareExpressions(
  expressions: ReadonlyMap<Site, readonly string[]>,
  keelson: Server,
  reference: Server,
): Promise<readonly ExpressionResult[]> {
  // keelson runs in this process, and could delay a handshake until kube-apiserver gives up.
  const theirs = await runAll(reference, expressions);
  const ours = await runAll(keelson, expressions);
  return [...expressions]
    .flatMap(([site, texts]) => texts.map((expression) => ({ site, expression })))
    .map((each, i) => {
      const outcomes = theirs[i] ?? {};
      return { ...each, outcomes, difference: differenceOf(each, ours[i] ?? {}, outcomes) };
    });
}

async function runAll(
  server: Server,
  expressions: ReadonlyMap<Site, readonly string[]>,
): Promise<readonly Evaluations[]> {
  const client = new Client(server);
  const kind = new Definition(client, SUBJECT.schema);
  await kind.install();
  const batches = [...expressions].flatMap(([site, texts]) => {
    if (site === 'cost') return batchesOf(costSender(client, SUBJECT), texts);
    const sender = site === 'rule' ? ruleSender(client, SUBJECT) : policySender(client, site, kind);
    return batchesOf(sender, texts);
  });
  const results = await pMap(batches, ([sender, batch]) => send(sender, batch), {
    concurrency: BATCHES_AT_ONCE,
  });
  return results.flat();
}

function batchesOf(
  sender: Sender,
  texts: readonly string[],
): readonly (readonly [Sender, string[]])[] {
  const { batchSize } = sender;
  return Array.from({ length: Math.ceil(texts.length / batchSize) }, (_, i) => [
    sender,
    texts.slice(i * batchSize, (i + 1) * batchSize),
  ]);
}

/** How the outcomes of an expression differ; undefined if they are the same. */
export function differenceOf(
  { site, expression }: { readonly site: Site; readonly expression: string },
  ours: Evaluations,
  theirs: Evaluations,
): Difference | undefined {
  const differences = Object.keys(theirs).flatMap((operation): Difference[] => {
    const keelson = ours[operation] ?? Object.values(ours)[0];
    const reference = theirs[operation];
    const isSameKind = keelson?.kind === reference?.kind && reference?.kind !== 'failure';
    if (isSameKind && comparable(keelson) === comparable(reference)) return [];
    const isWording = isSameKind && reference?.kind !== 'value';
    const allowance = isWording
      ? undefined
      : allowanceFor({ site, expression, keelson, reference });
    return [{ operation, keelson, reference, isWording, allowance }];
  });
  return (
    differences.find(isUnexplained) ??
    differences.find(({ isWording }) => !isWording) ??
    differences[0]
  );
}

/** Kubernetes names the type of `self` after the time of day. */
function comparable(outcome: Evaluation | undefined): string | undefined {
  return outcome?.text.replace(/selfType\d+/g, 'selfType');
}

/** Whether a difference fails the run. */
export function isUnexplained(difference: Difference | undefined): boolean {
  return difference !== undefined && !difference.isWording && difference.allowance === undefined;
}
