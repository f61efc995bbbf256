/** The text of a campaign's outcome. */
import { escapeLines } from '../../base/encoding/escape-controls';
import { seconds } from './faults/scene';
import type { RunResult } from './run/run';
import { formatStep, type Step } from './schedule';
import type { Shrunk } from './shrink';

type Failure = NonNullable<RunResult['failure']>;

/** What went wrong, and what led to it. */
export function describeFailure(seed: string, failure: Failure, faults: number): string {
  const { kind, message, afterMs, timeline } = failure;
  const what = kind === 'check' ? 'The check failed' : `Found ${kind}`;
  const when = faults === 0 ? 'without any fault' : `and ${count(faults, 'fault')}`;
  return [
    `${what} after ${seconds(afterMs)} ${when}, with the seed ${seed}:`,
    indent(escapeLines(message.trim())),
    '',
    'The last round:',
    ...timeline,
  ].join('\n');
}

/** How far the schedule has shrunk, and how to run it again. */
export function describeReplay(
  { steps, isReproduced, runs }: Shrunk,
  faults: number,
  howToReplay: string,
): string {
  const outcome = isReproduced
    ? `Shrunk ${count(faults, 'fault')} to ${steps.length} in ${count(runs, 'run')}: ` +
      steps.map(formatStep).join(', ')
    : `It did not fail again in ${count(runs, 'run')}, so the schedule is not shrunk.`;
  return [
    ...(runs > 0 ? [outcome] : []),
    'To replay it:',
    indent(escapeLines(howToReplay)),
    'Real processes do not replay exactly: the faults are the same, but not their timing.',
    'A replay may pass although the bug is there, so try it several times.',
  ].join('\n');
}

/** The line for a campaign that has passed. */
export function describeSuccess(seed: string, rounds: RunResult['rounds']): string {
  const faults = count(rounds.flat().length, 'fault');
  return `Passed: ${faults} in ${count(rounds.length, 'round')}, with the seed ${seed}.`;
}

/** The options of `runCampaign` that replay these steps. */
export function replayOptions(seed: string, steps: readonly Step[]): string {
  const replay = steps.map((step) => `'${formatStep(step)}'`).join(', ');
  return `runCampaign({ …, seed: '${seed}', replay: [${replay}] })`;
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, '  ');
}
