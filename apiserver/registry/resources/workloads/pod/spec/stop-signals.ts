/** The signals that may stop a container, by operating system (k8s: core/validation). */
import { textAt } from '../../../../../machinery/fields';
import {
  each,
  fields,
  forbiddenIfSet,
  object,
  oneOf,
  when,
  type Check,
} from '../../../validation/check';

const NAMED = `ABRT ALRM BUS CHLD CLD CONT FPE HUP ILL INT IO IOT KILL PIPE POLL PROF PWR QUIT RTMAX
  RTMIN SEGV STKFLT STOP SYS TERM TRAP TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ`;

const numbered = (prefix: string, length: number): readonly string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i + 1}`);

const LINUX_SIGNALS = [...NAMED.split(/\s+/), ...numbered('RTMIN+', 15), ...numbered('RTMAX-', 14)]
  .map((name) => `SIG${name}`)
  .sort();

/** Other containers than these may have no `lifecycle` at all. */
function inLastingContainers(stopSignal: Check): Check {
  const container = fields({ lifecycle: fields({ stopSignal }) });
  return fields({
    containers: each(container),
    initContainers: each(when(({ restartPolicy }) => restartPolicy === 'Always', container)),
  });
}

const withoutSystem = inLastingContainers(
  forbiddenIfSet('may not be set for containers with empty `spec.os.name`'),
);

const bySystem: ReadonlyMap<string, Check> = new Map([
  ['linux', inLastingContainers(oneOf(...LINUX_SIGNALS))],
  ['windows', inLastingContainers(oneOf('SIGKILL', 'SIGTERM'))],
]);

/** Checks a pod spec. */
export const stopSignals: Check = object((spec, at) => {
  const check = spec['os'] === undefined ? withoutSystem : bySystem.get(textAt(spec, 'os', 'name'));
  return check?.(spec, at) ?? [];
});
