/** Performs the steps of a scenario, as the administrator. */
import { dirname } from 'node:path';
import { isJsonArray, isJsonObject, sameJson } from '../../../apiserver/machinery/json';
import type { Json } from '../../../apiserver/machinery/object';
import { CommandError } from '../../../base/failure';
import { ApiStatusError } from '../../objects/object-client';
import { targetOf, type AnyObject, type ObjectTarget } from '../../objects/object-target';
import type { Step, StepTarget } from '../model/scenario';
import { describeExit, Process } from './process';
import type { Recorder } from './recorder';
import type { Testbed } from './testbed';

/** A step that has begun. */
export interface RunningStep {
  /** Set for a shell command. */
  readonly process?: Process;
  /** Rejects with a `CommandError` if the step has failed. */
  isDone(): Promise<boolean>;
}

/** What steps need. */
export interface StepContext {
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly scenarioFile: string;
  readonly env: NodeJS.ProcessEnv;
}

const DONE: RunningStep = { isDone: () => Promise.resolve(true) };

/** Makes the step's writes, or starts its command. Rejects with a `CommandError`. */
export async function beginStep(step: Step, context: StepContext): Promise<RunningStep> {
  const { objects } = context.testbed;
  switch (step.kind) {
    case 'apply':
      await objects.applyAll(step.manifests, { fieldManager: 'keelson-explore' });
      return DONE;
    case 'patch':
      await objects.mergePatch(objectTarget(step.target), step.patch);
      return DONE;
    case 'delete': {
      const targets = step.targets.map((each) =>
        'object' in each ? targetOf('delete', each.object) : objectTarget(each),
      );
      const uids: unknown[] = [];
      for (const target of targets) {
        uids.push(uidOf(await objects.get(target)));
        await objects.delete(target, { propagationPolicy: 'Background' });
      }
      // A controller may create another object with the same name at once.
      return waitUntil(context, targets, (object, index) => uidOf(object) !== uids[index]);
    }
    case 'wait':
      return waitUntil(context, [objectTarget(step.target)], (object) =>
        step.until === 'deleted' ? object === undefined : hasFields(object, step.until),
      );
    case 'run':
      return runShell(step.script, context);
  }
}

function objectTarget({ namespace, ...rest }: StepTarget): ObjectTarget {
  return namespace === undefined ? rest : { ...rest, namespace };
}

function uidOf(object: AnyObject | undefined): unknown {
  return (object?.['metadata'] as AnyObject | undefined)?.['uid'];
}

/** Each wanted item of a list must match some item, in any position. */
function hasFields(actual: Json | undefined, wanted: Json | undefined): boolean {
  if (isJsonArray(wanted)) {
    return (
      isJsonArray(actual) && wanted.every((item) => actual.some((each) => hasFields(each, item)))
    );
  }
  if (!isJsonObject(wanted)) return sameJson(actual ?? null, wanted);
  return (
    isJsonObject(actual) &&
    Object.entries(wanted).every(([name, value]) => hasFields(actual[name], value))
  );
}

function waitUntil(
  { testbed, recorder }: StepContext,
  targets: readonly ObjectTarget[],
  isMet: (object: AnyObject | undefined, index: number) => boolean,
): RunningStep {
  let checkedRevision: number | undefined;
  const read = (target: ObjectTarget): Promise<AnyObject | undefined> =>
    testbed.objects.get(target).catch((error: unknown) => {
      if (error instanceof ApiStatusError && error.status === 404) return undefined;
      throw error;
    });
  return {
    isDone: async () => {
      if (checkedRevision === recorder.revision) return false;
      checkedRevision = recorder.revision;
      return (await Promise.all(targets.map(read))).every(isMet);
    },
  };
}

async function runShell(script: string, context: StepContext): Promise<RunningStep> {
  const { testbed, scenarioFile, env } = context;
  const process = await Process.start({
    command: ['sh', '-ec', script],
    cwd: dirname(scenarioFile),
    env: { ...env, KUBECONFIG: testbed.adminKubeconfig },
    temporaryDirectory: testbed.directory,
  });
  const isDone = (): Promise<boolean> => {
    const { exit } = process;
    if (exit === undefined || exit.code === 0) return Promise.resolve(exit !== undefined);
    return Promise.reject(new CommandError(`the command ${describeExit(exit)}`));
  };
  return { process, isDone };
}
