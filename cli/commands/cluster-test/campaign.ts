/** `keelson cluster-test -- COMMAND`: a campaign of faults against the user's own program. */
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import { Campaign } from '../../../testing/campaign/campaign';
import { planOf } from '../../../testing/campaign/options';
import { formatStep, type Step } from '../../../testing/campaign/schedule';
import { reportFailure } from '../../output/failure';
import { printLines } from '../../output/print';
import { interruption, seedOf } from './run-control';

export interface CampaignFlags {
  readonly minutes?: number;
  readonly seed?: string;
  readonly scenario?: string;
  readonly replicas: 1 | 3 | 5 | 7;
  readonly apiservers?: number;
  readonly profile: 'up' | 'default' | 'fast';
  readonly directory: string;
  readonly copies?: number;
  readonly setup?: string;
  readonly load?: string;
  readonly check?: string;
  /** In milliseconds. */
  readonly settle?: number;
  readonly replay?: readonly string[];
  readonly shrinkMinutes?: number;
  readonly allowFindings?: readonly string[];
  readonly manifests?: readonly string[];
  readonly tls: boolean;
}

/** The flags that describe the first run, and not a replay. Each takes a value. */
const NOT_REPLAYED = /^--(seed|replay|scenario|minutes|shrink-minutes)(=|$)/;

/** The exit code is 1 if the campaign found a failure, and 2 if it reached no verdict. */
export async function runCampaignCommand(
  command: readonly string[],
  flags: CampaignFlags,
): Promise<void> {
  const signal = interruption('stopping');
  try {
    const { failure } = await campaignOf(command, flags, signal)
      .run()
      .then(({ result }) => result);
    process.exitCode = failure === undefined ? 0 : 1;
  } catch (error) {
    if (!signal.aborted) reportFailure(error);
    process.exitCode = signal.aborted ? 130 : 2;
  }
}

function campaignOf(
  command: readonly string[],
  flags: CampaignFlags,
  signal: AbortSignal,
): Campaign {
  const { replicas, apiservers = 1, profile, manifests, settle, scenario, ...same } = flags;
  if (same.replay?.length === 0) throw new CommandError('--replay names no fault.');
  if (apiservers > 1) throw new CommandError('With a command, --apiservers must be 0 or 1.');
  if (apiservers === 0 && manifests !== undefined) {
    throw new CommandError('--manifests requires an API server.');
  }
  const plan = planOf({
    command,
    copies: same.copies,
    setup: scriptOf('--setup', same.setup),
    load: scriptOf('--load', same.load),
    check: scriptOf('--check', same.check),
    settleMs: settle,
    minutes: same.minutes,
    seed: seedOf(flags),
    scenario: scenario?.split(',').map((word) => word.trim() || ','),
    replay: same.replay,
    allowFindings: same.allowFindings,
    shrinkMinutes: same.shrinkMinutes,
    cluster: { replicas, apiservers, profile, manifests },
    tls: same.tls,
    directory: same.directory,
    log: printLines,
    signal,
  } as Parameters<typeof planOf>[0]);
  const options = process.argv.slice(process.argv.indexOf('cluster-test') + 1, -command.length);
  return new Campaign(plan, (steps) => replayCommand(options, command, plan.seed, steps));
}

/** An empty script, as from a variable that is not set, would pass whatever happens. */
function scriptOf(flag: string, script: string | undefined): readonly string[] | undefined {
  if (script?.trim() === '') throw new CommandError(`${flag} is empty. It takes a shell command.`);
  return script === undefined ? undefined : ['sh', '-ec', script];
}

/** The command line that injects just these steps. `options` are those of the first run. */
export function replayCommand(
  options: readonly string[],
  command: readonly string[],
  seed: string,
  steps: readonly Step[],
): string {
  const isValueOf = (flag = ''): boolean => NOT_REPLAYED.test(flag) && !flag.includes('=');
  const kept = options.filter(
    (word, at) => word !== '--' && !NOT_REPLAYED.test(word) && !isValueOf(options[at - 1]),
  );
  const replay = ['--seed', seed, '--replay', steps.map(formatStep).join(',')];
  return ['keelson', 'cluster-test', ...replay, ...kept, '--', ...command]
    .map(quoteForShell)
    .join(' ');
}
