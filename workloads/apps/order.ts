/** Orders that several workloads share. Pure. */

interface Stored {
  readonly metadata: { readonly name: string; readonly creationTimestamp: string };
}

function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

/** Oldest first. Timestamps have whole seconds, so names break the frequent ties. */
export function byAge({ metadata: a }: Stored, { metadata: b }: Stored): number {
  return compareText(a.creationTimestamp, b.creationTimestamp) || compareText(a.name, b.name);
}
