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

  /** Waits for a deletion, and records the objects that it left or its error. */
  async record(
    { resource, group }: GroupResource,
    deletion: Promise<readonly JsonObject[]>,
  ): Promise<void> {
    const name = `${resource}.${group}`;
    try {
      const left = await deletion;
      // The versions of an aggregated resource list the same objects.
      if (left.length === 0 || this.resources.has(name)) return;
      this.resources.set(name, left.length);
      for (const finalizer of left.flatMap((each) => textsAt(each, 'metadata', 'finalizers'))) {
        this.finalizers.set(finalizer, (this.finalizers.get(finalizer) ?? 0) + 1);
      }
    } catch (error) {
      this.failures.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
}
