/** A container's `postStart` and `preStop` hooks. They keep real time, and end with its run. */
import { delay } from '../../../base/ports/clock';
import type { Container, LifecycleHandler } from '../../../apiserver/controllers';
import { skippedCheck, warning, type Notice } from '../../notices';
import { attemptProbe, type ProbeTarget } from './probe-attempt';

/** Resolves with the cause of the failure, or undefined for a success. */
export async function runHook(
  { exec, httpGet, sleep }: LifecycleHandler,
  target: ProbeTarget,
): Promise<string | undefined> {
  if (exec !== undefined) {
    return target
      .exec?.(exec.command ?? [], target)
      .catch((error: unknown) => (error as Error).message);
  }
  if (sleep !== undefined) {
    await delay(target.clock, sleep.seconds * 1000, target.signal);
    return undefined;
  }
  if (httpGet === undefined) return 'invalid handler: a hook cannot use tcpSocket';
  const userAgent = target.userAgent.replace('probe', 'lifecycle');
  // k8s: any response is a success, even a 500.
  return attemptProbe(
    { httpGet, timeoutSeconds: Infinity },
    { ...target, userAgent, acceptsAnyStatus: true },
  );
}

/** The Events for a container that cannot be entered. */
export function skippedActions(container: Container): readonly Notice[] {
  const why = 'only the image level "isolated" runs it';
  const probes = (['startupProbe', 'readinessProbe', 'livenessProbe'] as const).filter(
    (field) => container[field]?.exec,
  );
  const hooks = (['postStart', 'preStop'] as const).filter((hook) => container.lifecycle?.[hook]);
  return [
    ...probes.map((field) =>
      skippedCheck(`The exec ${field} is not run, and counts as passed: ${why}`),
    ),
    ...hooks.map((hook) => {
      const message = `The ${hook} hook is not run: ${why}`;
      // A sleep cannot fail, so it checks nothing.
      const isSleep = container.lifecycle?.[hook]?.sleep !== undefined;
      return isSleep ? warning('ProcessLimitation', message) : skippedCheck(message);
    }),
  ];
}
