/** Applies faults to a watch that is open. */
import type { Clock } from '../../../base/ports/clock';
import type { TrackedWatch } from '../observation/tracked-watch';
import type { Fault, Rule } from './fault';

/** Draws each `watch-*` rule of a matching fault once for this watch. */
export function disturbWatch(fault: Fault, watch: TrackedWatch, clock: Clock): void {
  for (const rule of fault.rules) {
    if (watch.signal.aborted) return;
    if (!rule.spec.action.startsWith('watch-') || !fault.fires(rule)) continue;
    watch.noteFault(fault.id);
    // Not awaited: it cannot fail, and it ends with the watch or the fault.
    void run(fault, rule, watch, clock);
  }
}

async function run(fault: Fault, rule: Rule, watch: TrackedWatch, clock: Clock): Promise<void> {
  const { action } = rule.spec;
  const ms = rule.drawMs();
  if (action === 'watch-lag' || action === 'watch-silence') {
    const isLag = action === 'watch-lag';
    const restore = watch.delayEvents(isLag ? (ms ?? 0) : Infinity);
    await fault.sleep(clock, isLag ? undefined : ms, watch.signal);
    restore();
    return;
  }
  if (ms !== undefined && !(await fault.sleep(clock, ms, watch.signal))) return;
  if (action === 'watch-expire') watch.expire();
  else watch.close();
}
