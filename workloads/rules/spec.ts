/**
 * Pod rules as users write them, and their validation. docs/kubernetes/workloads.md describes each
 * action.
 */
import {
  checkOptions,
  integerOption,
  matchValues,
  oneOf,
  type ActionOptions,
  type OptionType,
} from '../../apiserver/workbench-surface';
import { isJsonObject } from '../../apiserver/machinery/json';
import { parseLabelSelector } from '../../apiserver/machinery/label-selector';
import { labelErrors } from '../../apiserver/machinery/label-validation';
import { fieldErrorsText } from '../../apiserver/machinery/field-error';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { badRequest, isApiError, quoted } from '../../apiserver/machinery/status';
import { IMAGE_PATTERN } from '../patterns';

type OneOrMore<T> = T | readonly T[];

/**
 * All given fields must match. A list matches if any of its values does. In a value, `*` stands for
 * any text.
 */
export interface PodMatch {
  /** As written in the Pod. Without a tag or digest, it matches any. */
  readonly image?: OneOrMore<string>;
  readonly namespace?: OneOrMore<string>;
  /** The Pod's name. */
  readonly name?: OneOrMore<string>;
  /** The container's name. */
  readonly container?: OneOrMore<string>;
  /** The Pod's labels, or a selector such as `app=web,tier!=db`. */
  readonly labels?: Readonly<Record<string, string>> | string;
}

interface Output {
  /** What `kubectl logs` shows. */
  readonly logs?: string;
}

interface Exit extends Output {
  /** How long the container runs first; 0 by default. */
  readonly ms?: number;
  /** The container's termination message. */
  readonly message?: string;
}

interface Failure extends Exit {
  /** Only the first this many runs of each container fail. */
  readonly times?: number;
}

/** What the matching containers do. */
export type PodRuleSpec = { readonly match?: PodMatch } & (
  | ({ readonly action: 'crash'; readonly exitCode?: number } & Failure)
  | ({ readonly action: 'out-of-memory' } & Failure)
  | ({ readonly action: 'succeed' } & Exit)
  | ({ readonly action: 'run' | 'never-ready' } & Output)
  | ({ readonly action: 'slow-start'; readonly ms: number } & Output)
  | { readonly action: 'slow-stop'; readonly ms: number }
  | { readonly action: 'pull-error'; readonly message?: string }
  | { readonly action: 'manual' | 'ignore-missing' }
);

/** An installed rule. */
export interface PodRuleStatus {
  readonly id: string;
  readonly spec: PodRuleSpec;
}

/** A rule that was just installed. */
export interface AddedPodRule extends PodRuleStatus {
  /** How many Pods, not counting ended ones, it matched when it was added. */
  readonly matchedPods: number;
}

/** The logs are copied into an annotation of each matching Pod. */
const LOGS_BYTES_MAX = 8192;
/** The kubelet's limit for a termination message. */
const MESSAGE_BYTES_MAX = 4096;

function textUpTo(bytesMax: number): OptionType {
  return {
    expected: `a string of at most ${bytesMax} bytes`,
    accepts: (value) => typeof value === 'string' && Buffer.byteLength(value) <= bytesMax,
  };
}

/** The values that each option takes. */
export const POD_RULE_OPTION_TYPES = {
  exitCode: integerOption(1, 255),
  ms: integerOption(0),
  times: integerOption(1),
  logs: textUpTo(LOGS_BYTES_MAX),
  message: textUpTo(MESSAGE_BYTES_MAX),
};

/** The options that each action takes. */
export const POD_RULE_ACTIONS: Readonly<
  Record<PodRuleSpec['action'], ActionOptions<keyof typeof POD_RULE_OPTION_TYPES>>
> = {
  crash: { options: ['exitCode', 'ms', 'times', 'logs', 'message'] },
  'out-of-memory': { options: ['ms', 'times', 'logs', 'message'] },
  'pull-error': { options: ['message'] },
  'never-ready': { options: ['logs'] },
  'slow-start': { options: ['ms', 'logs'], required: 'ms' },
  'slow-stop': { options: ['ms'], required: 'ms' },
  succeed: { options: ['ms', 'logs', 'message'] },
  run: { options: ['logs'] },
  manual: { options: [] },
  'ignore-missing': { options: [] },
};

const MATCH_FIELDS = ['image', 'namespace', 'name', 'container', 'labels'] as const;

/** Validates a rule. Throws a 400. */
export function parsePodRule(body: JsonObject): PodRuleSpec {
  const action = oneOf(
    'action',
    body['action'],
    Object.keys(POD_RULE_ACTIONS) as PodRuleSpec['action'][],
  );
  checkOptions(body, { action, ...POD_RULE_ACTIONS[action] }, POD_RULE_OPTION_TYPES);
  const { match = {} } = body;
  if (!isJsonObject(match)) throw badRequest('match must be an object');
  for (const [name, value] of Object.entries(match)) {
    const field = oneOf('match option', name, MATCH_FIELDS);
    if (field === 'labels') checkLabels(value);
    else checkPatterns(field, value);
  }
  return body as unknown as PodRuleSpec;
}

function checkPatterns(field: string, value: Json | undefined): void {
  const texts = matchValues(field, value);
  // A regular expression or a stray space would silently match nothing.
  const allowed = field === 'image' ? IMAGE_PATTERN : /^[a-z\d.*-]+$/;
  const wrong = texts.find((text) => !allowed.test(text));
  if (wrong === undefined) return;
  const what = field === 'image' ? 'an image' : 'a name';
  throw badRequest(
    `match.${field}: ${quoted(wrong)} cannot match ${what}; "*" is the only wildcard`,
  );
}

function checkLabels(labels: Json | undefined): void {
  if (typeof labels === 'string') {
    try {
      parseLabelSelector(labels, { acceptsAnyBound: true });
      return;
    } catch (error) {
      throw isApiError(error) ? badRequest(`match.labels: ${error.message}`) : error;
    }
  }
  if (!isJsonObject(labels) || Object.values(labels).some((each) => typeof each !== 'string')) {
    throw badRequest('match.labels must be an object of strings, or a selector such as "app=web"');
  }
  const errors = labelErrors(labels, 'match.labels');
  if (errors.length > 0) throw badRequest(fieldErrorsText(errors));
}
