/**
 * Preloaded into each process of the cluster test. Beside the hooks of every faulty cluster, it
 * pauses threads, gives a replica its thresholds, and records the marks that it reaches.
 */
import fs from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import type { Harness } from '../../../runtime/replica/harness';
import type { StoreTuning } from '../../../store/tuning';
import { conditions, hookConditions } from '../../../testing/faults/condition-hooks';
import { installPauses } from './preemption/script-pauses';

/** The file is opened now, because the process may run out of descriptors. */
function hookStore(): void {
  const { KEELSON_TUNING: tuning, KEELSON_MARKS: marks } = process.env;
  if (tuning === undefined || marks === undefined) return;
  const file = fs.openSync(marks, 'a');
  const reached = new Set<string>();
  const onMark = (name: string): void => {
    if (reached.has(name)) return;
    reached.add(name);
    fs.writeSync(file, `${name}\n`);
  };
  const harness: Harness = { tuning: JSON.parse(tuning) as Partial<StoreTuning>, onMark };
  Reflect.set(globalThis, Symbol.for('keelson.harness'), harness);
}

installPauses(() => conditions().pauseSeed);
hookConditions(__filename);
if (isMainThread) hookStore();
