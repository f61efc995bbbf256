/** Reads and validates a scenario file, and the manifests that it names. */
import { readFileSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { ConfigError, ConfigField } from '../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { JsonObject } from '../../apiserver/machinery/object';
import { parseYaml } from '../../apiserver/machinery/yaml';
import { utf8 } from '../../base/encoding/bytes';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { checkApiFeatures } from '../../runtime/apiserver/check-options';
import { lineOfField } from '../../runtime/memory/manifests/documents';
import type { Locate, Manifest } from '../../runtime/memory/manifests/manifest';
import { readManifests } from '../../runtime/memory/manifests/read-manifests';
import type { Scenario, Step, StepAction, StepTarget, WaitCondition } from './model/scenario';
import { imagesOf, readinessOf, serviceAccountOf, webhooksOf } from './read/operator';
import { oneOrMore, reject } from './read/values';

const FIELDS = [
  'manifests',
  'workloads',
  'controllers',
  'images',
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
const ACTIONS = ['apply', 'patch', 'delete', 'wait', 'run'] as const;
const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000 };
const TITLE_LENGTH_MAX = 60;

/** Where a scenario came from. */
interface Source {
  readonly file: string;
  readonly locate: Locate;
}

/** Throws a `CommandError` that names the file and line. */
export function readScenario(file: string): Scenario {
  const text = readText(file);
  const source: Source = { file, locate: (field) => `${file}:${lineOfField(text, field)}` };
  const parsed = parseYaml(utf8(text));
  if (parsed.kind === 'invalid') {
    const [prefix = '', line = '1'] = /^yaml: line (\d+): /.exec(parsed.message) ?? [];
    throw invalid(`${file}:${line}`, parsed.message.slice(prefix.length));
  }
  const second = /^[^\s#%-].*\n(?:.*\n)*?(?=---.*\n(?:[ \t]*(?:#.*)?\n)*[ \t]*[^\s#])/m.exec(text);
  if (second !== null) {
    const line = text.slice(0, second.index + second[0].length).split('\n').length;
    throw invalid(`${file}:${line}`, 'a scenario is a single YAML document');
  }
  const [duplicate] = parsed.duplicateFields;
  if (duplicate !== undefined) {
    throw invalid(source.locate(duplicate), `duplicate field "${duplicate}": is a "-" missing?`);
  }
  if (!isJsonObject(parsed.value)) throw invalid(`${file}:1`, 'expected a map with "steps"');
  try {
    return scenarioOf(new ConfigField('', parsed.value), source);
  } catch (error) {
    throw error instanceof ConfigError ? invalid(source.locate(error.path), error.message) : error;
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

function scenarioOf(root: ConfigField, source: Source): Scenario {
  const { manifests, workloads, controllers, steps, ...rest } = root.fields(...FIELDS);
  if (steps.items().length === 0) reject(steps, 'at least one step is required');
  const images = imagesOf(rest.images, dirname(source.file));
  const hasImages = Object.keys(images).length > 0;
  if (hasImages && workloads.value === false) reject(workloads, '"images" needs workloads');
  return {
    file: source.file,
    manifests: manifestsOf(manifests, source),
    workloads: selectionOf('workloads', workloads) ?? hasImages,
    controllers: selectionOf('controllers', controllers) ?? true,
    images,
    webhooks: webhooksOf(rest.webhooks),
    ready: readinessOf(rest.ready),
    serviceAccount: serviceAccountOf(rest.serviceAccount),
    ignore: new Set(oneOrMore(rest.ignore).map(ignoredOf)),
    timing: {
      quietMs: durationMs(rest.quiet) ?? 500,
      patienceMs: durationMs(rest.patience) ?? 5000,
      retryDelayMs: durationMs(rest.retryDelay) ?? 60_000,
      timeoutMs: durationMs(rest.timeout) ?? 60_000,
    },
    steps: steps.items().map((step, index) => stepOf(step, index + 1, source)),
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

function ignoredOf(field: ConfigField): string {
  const text = field.text();
  if (/^[A-Z]\w*(\.\S+)?$/.test(text)) return text;
  return reject(field, 'expected a kind or its field, such as Pod or Site.status.lastSync');
}

function durationMs(field: ConfigField): number | undefined {
  const { value } = field;
  if (value === undefined) return undefined;
  const text = typeof value === 'string' ? value : '';
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?) ?(ms|s|m)$/.exec(text) ?? [];
  const ms = Number(count) * (UNIT_MS[unit] ?? NaN);
  return ms >= 50 ? ms : reject(field, 'expected at least 50ms, with a unit: ms, s or m');
}

/** Each item is a path or an object. */
function manifestsOf(field: ConfigField, { file, locate }: Source): readonly Manifest[] {
  return oneOrMore(field).flatMap((item) => {
    try {
      if (isJsonObject(item.value)) {
        const inline: Locate = (path) => locate(`${item.path}.${path}`);
        return readManifests([item.value]).map(({ object }) => ({ object, locate: inline }));
      }
      const path = item.text();
      return readManifests([isAbsolute(path) ? path : join(dirname(file), path)]);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return reject(item, error.message.replace('Invalid manifest manifests[0]: ', ''));
    }
  });
}

function stepOf(field: ConfigField, number: number, source: Source): Step {
  const { value } = field;
  const [kind, other] = ACTIONS.filter((name) => isJsonObject(value) && name in value);
  if (kind === undefined) reject(field, `expected one of ${ACTIONS.join(', ')}`);
  if (other !== undefined) reject(field, `has both ${kind} and ${other}: is a "-" missing?`);
  const action = actionOf(kind, field, source);
  const argument = (value as JsonObject)[kind];
  const subject = typeof argument === 'string' ? argument : namesOf(action);
  const title = `${kind} ${subject}`.replace(/\s+/g, ' ').trim();
  return {
    ...action,
    number,
    title: title.length > TITLE_LENGTH_MAX ? `${title.slice(0, TITLE_LENGTH_MAX)}...` : title,
    location: source.locate(field.path),
  };
}

function namesOf(action: StepAction): string {
  const items =
    action.kind === 'apply' ? action.manifests : action.kind === 'delete' ? action.targets : [];
  return items
    .map((each) =>
      'object' in each
        ? `${each.object.kind ?? ''}/${each.object.metadata.name ?? ''}`
        : `${each.resource}/${each.name}`,
    )
    .join(', ');
}

function actionOf(kind: Step['kind'], step: ConfigField, source: Source): StepAction {
  switch (kind) {
    case 'apply':
      return { kind, manifests: manifestsOf(required(step.fields('apply').apply), source) };
    case 'patch': {
      const { patch, namespace, with: body } = step.fields('patch', 'namespace', 'with');
      if (!isJsonObject(body.value)) reject(body, 'expected the fields to change, as a map');
      return { kind, target: targetOf(patch, namespace), patch: body.value };
    }
    case 'delete': {
      const { delete: what, namespace } = step.fields('delete', 'namespace');
      const targets = oneOrMore(required(what)).flatMap<StepTarget | Manifest>((item) => {
        if (!isJsonObject(item.value) && !/\.(ya?ml|json)$/i.test(item.text())) {
          return targetOf(item, namespace);
        }
        if (namespace.value !== undefined) reject(namespace, 'applies only to RESOURCE/NAME');
        return manifestsOf(item, source);
      });
      return { kind, targets };
    }
    case 'wait': {
      const { wait, namespace, for: until } = step.fields('wait', 'namespace', 'for');
      return { kind, target: targetOf(wait, namespace), until: conditionOf(until) };
    }
    case 'run':
      return { kind, script: step.fields('run').run.text() };
  }
}

function required(field: ConfigField): ConfigField {
  return oneOrMore(field).length > 0 ? field : reject(field, 'a value is required');
}

function targetOf(field: ConfigField, namespace: ConfigField): StepTarget {
  const [, resource, name] = /^([^\s/]+)\/([^\s/]+)$/.exec(field.text()) ?? [];
  if (resource === undefined || name === undefined) {
    reject(field, 'expected RESOURCE/NAME, such as deployment/web');
  }
  const isDefault = namespace.value === undefined;
  return { resource, namespace: isDefault ? undefined : namespace.text(), name };
}

/** Accepts the forms of `kubectl wait --for`, except JSONPath, which a map replaces. */
function conditionOf(field: ConfigField): WaitCondition {
  const { value = {} } = field;
  if (isJsonObject(value)) return { kind: 'fields', fields: value };
  if (value === 'delete') return { kind: 'deleted' };
  if (value === 'create') return { kind: 'fields', fields: {} };
  const [, type, status = 'True'] = /^condition=([^=\s]+)(?:=(\w+))?$/.exec(field.text()) ?? [];
  if (type === undefined) reject(field, 'expected condition=TYPE, delete, or a map of fields');
  return { kind: 'condition', type, status };
}
