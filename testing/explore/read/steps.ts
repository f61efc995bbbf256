/** Reads the steps of a scenario. */
import { statSync } from 'node:fs';
import { ConfigField } from '../../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../apiserver/machinery/object';
import { isApiError } from '../../../apiserver/machinery/status';
import type { Manifest } from '../../manifests/manifest';
import { parsePodRule } from '../../../workloads/rules';
import { plainPath } from '../model/fields';
import type { Step, StepAction, StepTarget, WaitCondition } from '../model/scenario';
import { durationMs, manifestsOf, oneOrMore, pathIn, reject, type Source } from './values';

const ACTIONS = ['apply', 'patch', 'delete', 'wait', 'run', 'podRule'] as const;
const COMMON = ['name', 'timeout'] as const;
const TITLE_LENGTH_MAX = 60;

/** `number` counts from 1. */
export function stepOf(field: ConfigField, number: number, source: Source): Step {
  const value = isJsonObject(field.value) ? field.value : {};
  const [kind, other] = ACTIONS.filter((name) => name in value);
  if (kind === undefined) reject(field, `expected one of ${ACTIONS.join(', ')}`);
  if (other !== undefined) reject(field, `has both ${kind} and ${other}: is a "-" missing?`);
  const action = actionOf(kind, field, source);
  const { name, timeout } = field.fields(...COMMON, ...(Object.keys(value) as never[]));
  const subject = typeof value[kind] === 'string' ? value[kind] : subjectOf(action);
  const given = name.value === undefined ? `${kind} ${subject}` : name.text();
  const title = given.replace(/\s+/g, ' ').trim();
  return {
    ...action,
    number,
    title: title.length > TITLE_LENGTH_MAX ? `${title.slice(0, TITLE_LENGTH_MAX)}...` : title,
    location: source.locate(field.path),
    timeoutMs: durationMs(timeout),
  };
}

function subjectOf(action: StepAction): string {
  if (action.kind === 'podRule') return action.rule?.action ?? '';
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
      return { kind, manifests: manifestsOf(required(step.fields(kind, ...COMMON).apply), source) };
    case 'patch':
      return patchOf(step);
    case 'delete': {
      const { delete: what, namespace } = step.fields(kind, 'namespace', ...COMMON);
      const targets = oneOrMore(required(what)).flatMap<StepTarget | Manifest>((item) => {
        if (!isManifest(item, source)) return targetOf(item, namespace);
        if (namespace.value !== undefined) reject(namespace, 'applies only to RESOURCE/NAME');
        return manifestsOf(item, source);
      });
      return { kind, targets };
    }
    case 'wait': {
      const { wait, namespace, for: until } = step.fields(kind, 'namespace', 'for', ...COMMON);
      const target = targetOf(wait, namespace);
      return { kind, target, until: conditionOf(until, target, source) };
    }
    case 'run':
      return { kind, script: step.fields(kind, ...COMMON).run.text() };
    case 'podRule':
      return podRuleOf(step.fields(kind, ...COMMON).podRule);
  }
}

function patchOf(step: ConfigField): StepAction {
  const fields = step.fields('patch', 'namespace', 'with', 'subresource', ...COMMON);
  const { patch, namespace, with: body, subresource } = fields;
  if (!isJsonObject(body.value)) reject(body, 'expected the fields to change, as a map');
  return {
    kind: 'patch',
    target: targetOf(patch, namespace),
    patch: body.value,
    subresource: subresource.value === undefined ? undefined : subresource.text(),
  };
}

function podRuleOf(field: ConfigField): StepAction {
  if (field.value === 'clear') return { kind: 'podRule', rule: undefined };
  if (!isJsonObject(field.value)) {
    reject(field, 'expected clear, or a rule such as { action: crash, match: { image: web } }');
  }
  try {
    return { kind: 'podRule', rule: parsePodRule(field.value) };
  } catch (error) {
    if (!isApiError(error)) throw error;
    return reject(field, error.message);
  }
}

/** `config/samples` is a folder if there is one, but `deployment/web` stays an object. */
function isManifest(item: ConfigField, source: Source): boolean {
  if (isJsonObject(item.value)) return true;
  const text = item.text();
  if (/\.(ya?ml|json)$|^\.{0,2}\/|\/$/i.test(text)) return true;
  const [resource = '', ...rest] = text.split('/');
  if (rest.length === 1 && source.kinds.find(resource).length > 0) return false;
  try {
    return statSync(pathIn(source, text)).isDirectory();
  } catch {
    return false;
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
function conditionOf(
  field: ConfigField,
  { resource }: StepTarget,
  { kinds }: Source,
): WaitCondition {
  const check = (path: string, at: ConfigField): void => {
    const problem = kinds.whyNoField(kinds.find(resource), plainPath(path));
    if (problem !== undefined) reject(at, problem);
  };
  const { value = {} } = field;
  if (isJsonObject(value)) {
    for (const path of pathsIn(value)) check(path, new ConfigField(field.path + path, undefined));
    return { kind: 'fields', fields: value };
  }
  if (value === 'delete') return { kind: 'deleted' };
  if (value === 'create') return { kind: 'fields', fields: {} };
  const [, type, status = 'True'] = /^condition=([^=\s]+)(?:=(\w+))?$/.exec(field.text()) ?? [];
  if (type === undefined) reject(field, 'expected condition=TYPE, delete, or a map of fields');
  check('.status.conditions', field);
  return { kind: 'condition', type, status };
}

/** The path of every value below this one, such as `.status.conditions[0].type`. */
function pathsIn(value: Json | undefined): readonly string[] {
  if (isJsonArray(value)) return value.flatMap((item, index) => below(`[${index}]`, item));
  const fields: JsonObject = isJsonObject(value) ? value : {};
  return Object.entries(fields).flatMap(([name, each]) => below(`.${name}`, each));
}

function below(path: string, value: Json | undefined): readonly string[] {
  return [path, ...pathsIn(value).map((rest) => path + rest)];
}
