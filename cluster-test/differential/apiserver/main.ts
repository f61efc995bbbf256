/** `npm run diff:kubernetes`: the same requests to keelson and a real kube-apiserver. */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  featureGatesOf,
  isAtLeast,
  parseKubernetesVersion,
  type FeatureSettings,
} from '../../../apiserver/features';
import { packageRoot } from '../../../base/node/package-info';
import { isolated, type Case, type Suite } from './cases/case';
import { loadSamples, type Sample } from './cases/samples';
import { reachableSuites, servedSuites, sweep } from './cases/sweep';
import * as cel from './cel';
import * as reads from './reads';
import { RecordedReference } from './recorded-reference';
import { describeGroups, describeTotals } from './report';
import { isUnexplained, runSuites, type Finding } from './run';
import { SCENARIOS } from './scenarios';
import * as sequences from './sequences';
import { startKeelson } from './servers/keelson';
import { startDurable } from './servers/keelson-up';
import {
  findReference,
  hasEtcdProgress,
  referenceVersion,
  startReference,
  type ReferenceBinary,
} from './servers/reference';
import { generateRequests } from './wire/generator';

const USAGE = `Usage: npm run diff:kubernetes -- [options]

  --cases N        number of cases (10000); lifecycles, verdicts and scenarios always run
  --cel N          compare N generated CEL expressions in place of a sweep
  --requests N     compare N generated methods, paths, parameters and media types instead
  --reads N        compare N generated selectors and list and watch options instead
  --sequences N    compare N generated sequences of writes, with their events and audit events
  --no-confirm     with --sequences: do not play a sequence again that shows a difference
  --durable        compare "keelson up" with its three replicas; --reads always does that too
  --seed S         selects the mutations and their verbs, the expressions or the requests (random)
  --resource A,B   only these resources, samples or sample files
  --grep PATTERN   only the selected cases whose name matches
  --against V      the version of kube-apiserver, in .cache/kubernetes-V (the one on PATH)
  --enable A,B     feature gates to enable on both servers
  --as V           keelson serves this version, at its default gates (that of kube-apiserver)
  --replay FILE    run the cases of a JSON Lines file in place of a sweep
  --wording        list the differences in error messages too
  --cache DIR      where kube-apiserver's responses are kept (node_modules/.cache/kubernetes)
  --no-cache       send every request to kube-apiserver`;

const OPTIONS = {
  cases: { type: 'string', default: '10000' },
  cel: { type: 'string' },
  requests: { type: 'string' },
  reads: { type: 'string' },
  sequences: { type: 'string' },
  'no-confirm': { type: 'boolean', default: false },
  durable: { type: 'boolean', default: false },
  seed: { type: 'string', default: String(randomInt(1e9)) },
  resource: { type: 'string' },
  grep: { type: 'string', default: '' },
  against: { type: 'string' },
  as: { type: 'string' },
  enable: { type: 'string' },
  replay: { type: 'string' },
  wording: { type: 'boolean', default: false },
  cache: { type: 'string', default: join(packageRoot(), 'node_modules', '.cache', 'kubernetes') },
  'no-cache': { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

function readCases(file: string): readonly Suite[] {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.flatMap((line, index) => {
    if (line.trim() === '') return [];
    try {
      const { name, steps } = JSON.parse(line.trim()) as Partial<Case>;
      if (name === undefined || steps === undefined) throw new Error('a case needs name and steps');
      // The line number keeps the namespaces of equally named cases apart.
      return [{ ...isolated({ name, steps }), name: `${index} ${name}` }];
    } catch (error) {
      throw new Error(`${file}:${index + 1}: ${String(error)}`, { cause: error });
    }
  });
}

function select(samples: readonly Sample[], filter: string | undefined): readonly Sample[] {
  const selected = filter?.split(',').flatMap((wanted) => {
    const found = samples.filter((each) => [each.name, each.file, each.resource].includes(wanted));
    if (found.length === 0)
      throw new Error(`no served resource, sample or file is named "${wanted}"`);
    return found;
  });
  return [...new Set(selected ?? samples)];
}

/** Returns the exit code. These responses are not cached, because they depend on their batch. */
async function compareCel(
  { command, version }: ReferenceBinary,
  gates: readonly string[],
  features: FeatureSettings,
  options: {
    readonly seed: string;
    readonly count: number;
    readonly hasWording: boolean;
    readonly isDurable: boolean;
  },
): Promise<number> {
  const expressions = cel.generate(options.seed, options.count, {
    hasMutations:
      gates.includes('MutatingAdmissionPolicy') ||
      isAtLeast(parseKubernetesVersion(version), '1.36'),
    hasListExtensions: features.kubernetesVersion === version,
    version,
  });
  const reference = await startReference(gates, command);
  const keelson = await (options.isDurable ? startDurable : startKeelson)(features);
  try {
    const results = await cel.compareExpressions(expressions, keelson, reference);
    console.log(
      [...cel.describeDifferences(results, options), ...cel.describeTotals(results)].join('\n'),
    );
    return results.some(({ difference }) => cel.isUnexplained(difference)) ? 1 : 0;
  } finally {
    await Promise.all([keelson.close(), reference.close()]);
  }
}

/** Returns the exit code. These responses are not cached, because they depend on a history. */
async function compareReads(
  binary: ReferenceBinary,
  seed: string,
  count: number,
  pattern: RegExp,
): Promise<number> {
  if (!hasEtcdProgress()) console.log('etcd is too old for WatchList, so it runs on keelson etcd');
  const { world, results } = await reads.compareReads(binary, {
    seed,
    count,
    isWanted: (read) => pattern.test(reads.describeRead(read)),
  });
  if (results.length === 0) throw new Error('no case matches');
  console.log(
    [...reads.describeDifferences(results), ...reads.describeTotals(world, results)].join('\n'),
  );
  return results.some(reads.isUnexplained) ? 1 : 0;
}

/** Returns the exit code. */
async function compareSequences(
  binary: ReferenceBinary,
  options: sequences.SequenceOptions,
): Promise<number> {
  const results = await sequences.compareSequences(binary, options);
  if (results.length === 0) throw new Error('no case matches');
  console.log(
    [...sequences.describeDifferences(results), ...sequences.describeTotals(results)].join('\n'),
  );
  return results.some(({ findings }) => findings.some(isUnexplained)) ? 1 : 0;
}

function checkCounts(
  options: Readonly<
    Record<'cases', string> &
      Partial<Record<'cel' | 'requests' | 'reads' | 'sequences', string | undefined>>
  >,
): void {
  if (!/^\d+$/.test(options.cases)) throw new Error('--cases must be a whole number');
  for (const name of ['cel', 'requests', 'reads', 'sequences'] as const) {
    if (!/^[1-9]\d*$/.test(options[name] ?? '1'))
      throw new Error(`--${name} must be a positive number`);
  }
}

/** What keelson serves: kube-apiserver's version and gates, or another version at its defaults. */
function featuresOf(
  version: string,
  gates: readonly string[],
  otherVersion: string | undefined,
): FeatureSettings {
  if (otherVersion !== undefined) return { kubernetesVersion: otherVersion };
  const featureGates = Object.fromEntries(gates.map((gate) => [gate, true]));
  return { kubernetesVersion: version, featureGates };
}

async function main(): Promise<number> {
  const { values: options } = parseArgs({ options: OPTIONS });
  if (options.help) {
    console.log(USAGE);
    return 0;
  }
  checkCounts(options);
  const pattern = new RegExp(options.grep);
  const binary = findReference(
    parseKubernetesVersion(options.against ?? referenceVersion() ?? '1.34'),
  );
  const { version, skip } = binary;
  if (skip !== false) {
    console.log(`Skipped: ${skip}`);
    return 0;
  }
  console.log(`kube-apiserver ${version}, ${options.replay ?? `--seed ${options.seed}`}`);
  if (options.reads !== undefined) {
    return compareReads(binary, options.seed, Number(options.reads), pattern);
  }
  const cache = options['no-cache'] ? undefined : options.cache;
  if (options.sequences !== undefined) {
    return compareSequences(binary, {
      seed: options.seed,
      count: Number(options.sequences),
      kind: options.durable ? 'durable' : 'memory',
      isWanted: ({ name }) => pattern.test(name),
      cache,
      confirms: !options['no-confirm'],
    });
  }
  const gates = options.enable?.split(',') ?? [];
  const features = featuresOf(version, gates, options.as);
  if (options.cel !== undefined) {
    const { seed, wording: hasWording, durable: isDurable } = options;
    return compareCel(binary, gates, features, {
      seed,
      count: Number(options.cel),
      hasWording,
      isDurable,
    });
  }
  const reference = new RecordedReference(binary, cache, gates);
  const keelson = await (options.durable ? startDurable : startKeelson)(features);
  try {
    const samples = select(await loadSamples(keelson, featureGatesOf(features)), options.resource);
    const scenarios =
      options.resource === undefined
        ? servedSuites(reachableSuites(SCENARIOS, version), samples)
        : [];
    const drawn = (): readonly Suite[] =>
      options.requests === undefined
        ? [...sweep(samples, options.seed, Number(options.cases)), ...scenarios]
        : generateRequests(options.seed, Number(options.requests));
    const suites = options.replay === undefined ? drawn() : readCases(options.replay);
    const matching = suites.map((suite) => ({
      ...suite,
      cases: suite.cases.filter(({ name }) => pattern.test(name)),
    }));
    const results = await runSuites(matching, keelson, reference);
    if (results.length === 0) throw new Error('no case matches');
    const isListed = (finding: Finding): boolean =>
      isUnexplained(finding) || (options.wording && finding.aspect === 'wording');
    console.log([...describeGroups(results, isListed), ...describeTotals(results)].join('\n'));
    return results.some(({ findings }) => findings.some(isUnexplained)) ? 1 : 0;
  } finally {
    await Promise.all([keelson.close(), reference.close()]);
  }
}

main().then(
  (exitCode) => (process.exitCode = exitCode),
  (error: unknown) => {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 2;
  },
);
