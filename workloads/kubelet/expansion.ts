/** The expansion of `$(VAR)` in a container's spec. Pure. */

/** Replaces `$(NAME)` if the variable exists, and `$$` by `$`. A value is not expanded again. */
export function expand(text: string, variables: ReadonlyMap<string, string>): string {
  return text.replace(/\$(?:\$|\(([^)]*)\))/g, (match, name: string | undefined) =>
    name === undefined ? '$' : (variables.get(name) ?? match),
  );
}

/** Why an expanded `subPathExpr` would leave its volume. */
export function escapeProblem(path: string): string | undefined {
  if (!path.startsWith('/') && !path.split('/').includes('..')) return undefined;
  return `subPath "${path}" must be a relative path without '..'`;
}
