/** Checks the options of a campaign, and fills in the defaults. */
import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  BOOLEAN,
  checkFields,
  FUNCTION,
  OBJECT,
  PATH,
  required,
  SIGNAL,
  STRINGS,
  type Rule,
} from '../../base/arguments/check-fields';
import { STORE_FINDING_KINDS } from '../../store/faults/contract';
import { checkClusterOptions, type ClusterOptions } from '../cluster/options';
import { COMMAND, ENVIRONMENT, PATH_OR_URL } from '../command/rules';
import type { CampaignOptions, CampaignTask } from './contract';
import { requireKnown } from './schedule';

/** The options of a campaign, with their defaults. */
export interface Plan {
  readonly command: readonly string[];
  readonly copies: number;
  readonly setup?: CampaignTask<never>;
  readonly load?: CampaignTask<never>;
  readonly check?: CampaignTask<never>;
  readonly settleMs: number;
  readonly minutes: number;
  readonly seed: string;
  readonly scenario: readonly string[];
  readonly replay?: readonly string[];
  readonly allowFindings: readonly string[];
  readonly shrinkMinutes: number;
  readonly cluster: ClusterOptions;
  readonly tls: boolean;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly directory: string;
  readonly log: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

const COPIES_MAX = 32;

const TASK: Rule = {
  expected: `a function, or ${COMMAND.expected}`,
  accepts: (value) => FUNCTION.accepts(value) || COMMAND.accepts(value),
};

function numberUpTo(most: number): Rule {
  return {
    expected: `a number from 0 to ${most}`,
    accepts: (value) => typeof value === 'number' && value >= 0 && value <= most,
  };
}

const RULES: Record<keyof CampaignOptions, Rule> = {
  command: required(COMMAND),
  copies: {
    expected: `an integer from 1 to ${COPIES_MAX}`,
    accepts: (value) =>
      Number.isInteger(value) && Number(value) >= 1 && Number(value) <= COPIES_MAX,
  },
  setup: TASK,
  load: TASK,
  check: TASK,
  settleMs: numberUpTo(86_400_000),
  minutes: numberUpTo(100_000),
  seed: {
    expected: 'a string of up to 100 letters, digits, dots and dashes',
    accepts: (value) => typeof value === 'string' && /^[\w.-]{1,100}$/.test(value),
  },
  scenario: STRINGS,
  replay: { ...COMMAND, expected: 'a non-empty array of faults' },
  allowFindings: STRINGS,
  shrinkMinutes: numberUpTo(100_000),
  cluster: OBJECT,
  tls: BOOLEAN,
  cwd: PATH_OR_URL,
  env: ENVIRONMENT,
  directory: PATH,
  log: FUNCTION,
  signal: SIGNAL,
};

/** Throws a `TypeError` for invalid options. */
export function planOf(given: CampaignOptions): Plan {
  const options = checkFields('runCampaign', given, RULES);
  const { cwd = '.', directory = 'keelson-cluster-test', allowFindings = [] } = options;
  for (const kind of allowFindings) requireKnown('kind of finding', kind, STORE_FINDING_KINDS);
  if (options.replay !== undefined && options.scenario !== undefined) {
    throw new TypeError('runCampaign: pass either "replay" or "scenario"');
  }
  const cluster = checkClusterOptions(options.cluster ?? {});
  if (cluster.dataDir !== undefined || cluster.enableFaults === false) {
    throw new TypeError('runCampaign: each run starts a new cluster, with faults enabled');
  }
  if ((cluster.apiservers ?? 1) > 1) {
    throw new TypeError('runCampaign: "apiservers" must be 0 or 1, since each has its own faults');
  }
  return {
    copies: 3,
    settleMs: 30_000,
    minutes: 2,
    seed: randomInt(2 ** 40).toString(36),
    scenario: [],
    shrinkMinutes: 5,
    tls: true,
    env: {},
    log: () => undefined,
    ...options,
    allowFindings,
    cluster,
    cwd: typeof cwd === 'string' ? resolve(cwd) : fileURLToPath(cwd.href),
    directory: resolve(directory),
  };
}
