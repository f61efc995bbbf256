/** Performs the steps of a scenario, as the administrator. */
import { dirname } from 'node:path';
import { textAt } from '../../../apiserver/machinery/fields';
import { CommandError } from '../../../base/failure';
import type { Manifest } from '../../manifests/manifest';
import { ApiStatusError } from '../../client/object-client';
import { targetOf, type AnyObject, type ObjectTarget } from '../../client/object-target';
import type { Step, StepTarget } from '../model/scenario';
import { whyUnmet } from '../model/waits';
import { describeExit } from '../../command/start-command';
import type { Process } from './process';
import type { Recorder } from './recorder';
import { startScript } from './script';
import type { Testbed } from './testbed';

/** A step that has begun. */
export interface RunningStep {
  /** Set for a shell command. */
  readonly process?: Process;
  /** Rejects if the step has failed. */
  isDone(): Promise<boolean>;
  /** The command's last output, or what the step is still waiting for. */
  details(): readonly string[];
}

export interface StepContext {
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly scenarioFile: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether an earlier try may have made some of the step's writes. */
  readonly isRetry: boolean;
}

interface Wait {
  readonly targets: readonly ObjectTarget[];
  readonly wasServed: boolean;
  /** Why the wait for one target goes on; undefined if it is over. */
  readonly why: (object: AnyObject | undefined, index: number) => string | undefined;
}

type StepOf<Kind> = Extract<Step, { readonly kind: Kind }>;

const DONE: RunningStep = { isDone: () => Promise.resolve(true), details: () => [] };

/** Makes the step's writes, or starts its command. */
export async function beginStep(step: Step, context: StepContext): Promise<RunningStep> {
  const { objects } = context.testbed;
  switch (step.kind) {
    case 'apply':
      await objects.applyAll(step.manifests, { fieldManager: 'keelson-explore' });
      return DONE;
    case 'patch':
      await patch(step, context.testbed);
      return DONE;
    case 'podRule':
      if (step.rule === undefined) await context.testbed.control('DELETE', 'pod-rules');
      else await context.testbed.control('POST', 'pod-rules', { body: step.rule });
      return DONE;
    case 'delete':
      return beginDelete(step.targets, context);
    case 'wait':
      return waitUntil(context, {
        targets: [objectTarget(step.target)],
        wasServed: false,
        why: (object) => whyUnmet(object, step.until),
      });
    case 'run':
      return runShell(step, context);
  }
}

/** Applies a `patch` step. `status` goes to its subresource, or the server would drop it. */
async function patch(step: StepOf<'patch'>, { objects, parts }: Testbed): Promise<void> {
  const target = objectTarget(step.target);
  const hasStatusSubresource = async (): Promise<boolean> => {
    const object = await objects.get(target);
    const definition = parts.resources.ofKind(textAt(object, 'apiVersion'), textAt(object, 'kind'));
    return definition?.subresources.some(({ name }) => name === 'status') === true;
  };
  const { status, ...rest } = step.patch;
  if (status === undefined || step.subresource !== undefined || !(await hasStatusSubresource())) {
    await objects.mergePatch(target, step.patch, step.subresource);
    return;
  }
  if (Object.keys(rest).length > 0) await objects.mergePatch(target, rest);
  await objects.mergePatch(target, { status }, 'status');
}

async function beginDelete(
  items: readonly (StepTarget | Manifest)[],
  context: StepContext,
): Promise<RunningStep> {
  const { objects, parts } = context.testbed;
  const targets = items.map((item) => {
    if (!('object' in item)) return objectTarget(item);
    const { namespace, ...target } = targetOf('delete', item.object);
    // An apply, like kubectl, ignores the namespace in the manifest of a cluster-scoped object.
    const definition = parts.resources.ofKind(target.apiVersion, item.object.kind ?? '');
    return definition?.isNamespaced === true && namespace ? { ...target, namespace } : target;
  });
  const read = (target: ObjectTarget): Promise<AnyObject | undefined> =>
    context.isRetry ? orMissing(objects.get(target), { wasServed: true }) : objects.get(target);
  const uids = (await Promise.all(targets.map(read))).map(uidOf);
  // The deletion of one may take the next with it.
  for (const target of targets) {
    await orMissing(objects.delete(target, { propagationPolicy: 'Background' }), {
      wasServed: true,
    });
  }
  // A controller may create another object with the same name at once.
  const why: Wait['why'] = (object, index) =>
    uidOf(object) === uids[index] ? whyUnmet(object, { kind: 'deleted' }) : undefined;
  return waitUntil(context, { targets, wasServed: true, why });
}

function objectTarget({ namespace, ...rest }: StepTarget): ObjectTarget {
  return namespace === undefined ? rest : { ...rest, namespace };
}

function uidOf(object: AnyObject | undefined): unknown {
  return (object?.['metadata'] as AnyObject | undefined)?.['uid'];
}

/** Resolves with undefined for a 404, or for a once served resource whose CRD is gone. */
function orMissing<Result>(
  request: Promise<Result>,
  { wasServed }: { readonly wasServed: boolean },
): Promise<Result | undefined> {
  return request.catch((error: unknown) => {
    if (!(error instanceof ApiStatusError)) throw error;
    const isUnknown = error.message.includes('unknown resource');
    if (error.status === 404 || (wasServed && isUnknown)) return undefined;
    throw error;
  });
}

function waitUntil(
  { testbed, recorder }: StepContext,
  { targets, wasServed, why }: Wait,
): RunningStep {
  const read = (target: ObjectTarget): Promise<AnyObject | undefined> =>
    orMissing(testbed.objects.get(target), { wasServed });
  let checkedRevision: number | undefined;
  let unmet: readonly string[] = [];
  return {
    isDone: async () => {
      if (checkedRevision === recorder.revision) return false;
      checkedRevision = recorder.revision;
      const objects = await Promise.all(targets.map(read));
      unmet = targets.flatMap(({ resource, name }, index) => {
        const reason = why(objects[index], index);
        return reason === undefined ? [] : [`${resource}/${name} ${reason}`];
      });
      return unmet.length === 0;
    },
    details: () => unmet,
  };
}

async function runShell(
  { script, number }: StepOf<'run'>,
  context: StepContext,
): Promise<RunningStep> {
  const { testbed, scenarioFile, env } = context;
  const process = await startScript(script, number, { cwd: dirname(scenarioFile), env, testbed });
  const isDone = (): Promise<boolean> => {
    const { exit } = process;
    if (exit === undefined || exit.code === 0) return Promise.resolve(exit !== undefined);
    return Promise.reject(new CommandError(`the command ${describeExit(exit)}`));
  };
  return { process, isDone, details: () => process.lastLines };
}
