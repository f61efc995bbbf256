/** The result of one attempt to empty a namespace. */
import { textsAt } from '../../machinery/fields';
import type { GroupResource, JsonObject } from '../../machinery/object';

/** What is left in a namespace. */
export class RemainingContent {
  /** How many objects, by `<resource>.<group>`. */
  readonly resources = new Map<string, number>();
  /** How many objects each finalizer holds. */
  readonly finalizers = new Map<string, number>();
  /** The error of each resource that could not be emptied. */
  readonly failures: string[] = [];
  /** The aggregated group versions whose discovery failed. */
  readonly undiscovered: string[] = [];

  get isEmpty(): boolean {
    return this.resources.size + this.failures.length + this.undiscovered.length === 0;
  }

  /** Runs a deletion, and records the objects that it reports as left, or its error. */
  async record(
    { resource, group }: GroupResource,
    deletion: (left: (object: JsonObject) => void) => Promise<void>,
  ): Promise<void> {
    const name = `${resource}.${group}`;
    const finalizers = new Map<string, number>();
    let count = 0;
    try {
      await deletion((object) => {
        count++;
        for (const each of textsAt(object, 'metadata', 'finalizers')) add(finalizers, each, 1);
      });
      // The versions of an aggregated resource list the same objects.
      if (count === 0 || this.resources.has(name)) return;
      this.resources.set(name, count);
      for (const [finalizer, held] of finalizers) add(this.finalizers, finalizer, held);
    } catch (error) {
      this.failures.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
}

function add(counts: Map<string, number>, key: string, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}
