/**
 * For one release after a kind becomes stable, kube-apiserver still stores its beta version, and
 * such values stay until they are next written. They can be read as the stable kind if every field
 * of the beta type is the same there.
 */
import type { TypeTable } from './type-table';

/** Whether a value of the type expression `beta` means the same when it is read as `stable`. */
export function isReadableAs(
  table: TypeTable,
  { beta, stable }: { readonly beta: string; readonly stable: string },
  visited = new Set<string>(),
): boolean {
  const pair = `${beta} ${stable}`;
  if (beta === stable || visited.has(pair)) return true;
  visited.add(pair);
  // A stored integer has been defaulted, so it may become a pointer that is set.
  if (beta === 'int32' && stable === '*int32') return true;
  const from = expand(table, beta);
  const to = expand(table, stable);
  if (from.prefix !== to.prefix) return false;
  if (from.name === to.name) return true;
  const betaType = table.types.get(from.name);
  const stableType = table.types.get(to.name);
  if (betaType?.underlying !== 'struct' || stableType?.underlying !== 'struct') return false;
  return betaType.fields.every(({ number, name, type }) => {
    const twin = stableType.fields.find((each) => each.number === number && each.name === name);
    return twin !== undefined && isReadableAs(table, { beta: type, stable: twin.type }, visited);
  });
}

/** Splits an expression into its containers and the struct or scalar in them. */
function expand(table: TypeTable, expression: string): { prefix: string; name: string } {
  const [, prefix = '', name = ''] = /^(.*?)([\w.]+)$/.exec(expression) ?? [];
  const underlying = table.types.get(name)?.underlying ?? 'custom';
  const isFinal = underlying === 'struct' || underlying === 'custom';
  return isFinal ? { prefix, name } : expand(table, prefix + underlying);
}
