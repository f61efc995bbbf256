/** Reads and validates a scenario file, and the manifests that it names. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { featureGatesOf, type FeatureSettings } from '../../apiserver/features';
import { ConfigError, ConfigField } from '../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import { firstDocumentOf, parseYaml } from '../../apiserver/machinery/yaml';
import { utf8 } from '../../base/encoding/bytes';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { checkApiFeatures } from '../../runtime/apiserver/check-options';
import { lineOfField } from '../manifests/documents';
import type { Scenario } from './model/scenario';
import { featuresOf } from './read/features';
import { ignoreOf } from './read/ignore';
import { Kinds } from './read/kinds';
import { imagesOf, readinessOf, serviceAccountOf, webhooksOf } from './read/operator';
import { stepOf } from './read/steps';
import { durationMs, manifestsOf, reject, type Source } from './read/values';

const FIELDS = [
  'kubernetesVersion',
  'featureGates',
  'manifests',
  'workloads',
  'controllers',
  'images',
  'imageArchives',
  'unknownImages',
  'imageLevel',
  'webhooks',
  'ready',
  'serviceAccount',
  'ignore',
  'quiet',
  'patience',
  'retryDelay',
  'timeout',
  'steps',
] as const;

/** Throws a `CommandError` that names the file and line. `env` has the `PATH` of `images`. */
export function readScenario(
  file: string,
  env = process.env,
  chosen: FeatureSettings = {},
): Scenario {
  const text = readText(file);
  const locate = (field: string): string => `${file}:${lineOfField(text, field)}`;
  const { text: first, secondLine } = firstDocumentOf(text);
  const parsed = parseYaml(utf8(first));
  if (parsed.kind === 'invalid') {
    const [prefix = '', line = '1'] = /^yaml: line (\d+): /.exec(parsed.message) ?? [];
    throw invalid(`${file}:${line}`, parsed.message.slice(prefix.length));
  }
  if (secondLine !== undefined) {
    throw invalid(`${file}:${secondLine}`, 'a scenario is a single YAML document');
  }
  const [duplicate] = parsed.duplicateFields;
  if (duplicate !== undefined) {
    throw invalid(locate(duplicate), `duplicate field "${duplicate}": is a "-" missing?`);
  }
  if (!isJsonObject(parsed.value)) throw invalid(`${file}:1`, 'expected a map with "steps"');
  try {
    const fields = new ConfigField('', parsed.value).fields(...FIELDS);
    const features = featuresOf(fields, text, chosen);
    const source = { file, locate, kinds: new Kinds(featureGatesOf(features)) };
    return { features, ...scenarioOf(fields, source, env) };
  } catch (error) {
    throw error instanceof ConfigError ? invalid(locate(error.path), error.message) : error;
  }
}

function readText(file: string): string {
  try {
    return decodeTextFile(readFileSync(file)).replace(/\r\n?/g, '\n');
  } catch (error) {
    throw new CommandError(`Cannot read the scenario ${file}: ${(error as Error).message}`);
  }
}

function invalid(location: string, problem: string): CommandError {
  return new CommandError(`Invalid scenario ${location}: ${problem}`);
}

function scenarioOf(
  fields: Readonly<Record<(typeof FIELDS)[number], ConfigField>>,
  source: Source,
  env: NodeJS.ProcessEnv,
): Omit<Scenario, 'features'> {
  const { manifests, workloads, controllers, steps, ...rest } = fields;
  if (steps.items().length === 0) reject(steps, 'at least one step is required');
  const images = imagesOf(rest.images, { cwd: resolve(dirname(source.file)), env });
  const imageArchives = rest.imageArchives.texts();
  const hasImages = Object.keys(images).length + imageArchives.length > 0;
  if (hasImages && workloads.value === false) reject(workloads, '"images" needs workloads');
  const hasWorkloads = selectionOf('workloads', workloads) ?? hasImages;
  // In this order, each knows the CRDs that come before it.
  const installed = manifestsOf(manifests, source);
  const parsedSteps = steps.items().map((item, index) => {
    const step = stepOf(item, index + 1, source);
    if (step.kind === 'podRule' && !hasWorkloads) reject(item, 'podRule needs "workloads: true"');
    return step;
  });
  return {
    file: source.file,
    manifests: installed,
    workloads: hasWorkloads,
    controllers: selectionOf('controllers', controllers) ?? true,
    images,
    ...(imageArchives.length > 0 && { imageArchives }),
    ...(rest.unknownImages.value !== undefined && {
      unknownImages: hasImages
        ? rest.unknownImages.choice(['simulate', 'fail'])
        : reject(rest.unknownImages, 'it needs "images" or "imageArchives"'),
    }),
    ...(rest.imageLevel.value !== undefined && {
      imageLevel: hasImages
        ? rest.imageLevel.choice(['isolated', 'shared'])
        : reject(rest.imageLevel, 'it needs "images" or "imageArchives"'),
    }),
    webhooks: webhooksOf(rest.webhooks),
    ready: readinessOf(rest.ready),
    serviceAccount: serviceAccountOf(rest.serviceAccount),
    ...ignoreOf(rest.ignore, source),
    timing: {
      quietMs: durationMs(rest.quiet) ?? 500,
      patienceMs: durationMs(rest.patience) ?? 5000,
      retryDelayMs: durationMs(rest.retryDelay) ?? 60_000,
      timeoutMs: durationMs(rest.timeout) ?? 60_000,
    },
    steps: parsedSteps,
  };
}

function selectionOf(
  option: 'workloads' | 'controllers',
  field: ConfigField,
): boolean | readonly string[] | undefined {
  if (!isJsonArray(field.value)) return field.flag();
  for (const item of field.items()) {
    try {
      checkApiFeatures({ [option]: [item.text()] });
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      reject(item, error.message);
    }
  }
  return field.texts();
}
