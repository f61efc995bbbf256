/** Where this package is and what version it has, from the compiled form as from the sources. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export function packageVersion(): string {
  const text = readFileSync(join(packageRoot(), 'package.json'), 'utf8');
  return (JSON.parse(text) as { readonly version: string }).version;
}

/**
 * Where the built form of a source file is: what child processes run. Pass a literal, from which
 * the build learns that the package needs the file.
 */
export function builtPath(source: string): string {
  return join(packageRoot(), 'dist', source.replace(/\.ts$/, '.js'));
}

/** The folder of `package.json`: the checkout, or the installed package. */
export function packageRoot(): string {
  for (let at = __dirname; ; at = dirname(at)) {
    if (existsSync(join(at, 'package.json')) || at === dirname(at)) return at;
  }
}
