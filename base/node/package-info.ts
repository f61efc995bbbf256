/** Where this package is and what version it has, from the compiled form as from the sources. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** Files that identify keelson's root: one for a built package, one for a checkout. */
const OWN_FILES = ['dist/runtime/store-entry.js', 'runtime/store-entry.ts'];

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

/** Loads a dependency with native code, in a way that a user's bundler does not follow. */
export function requireNative(name: string): unknown {
  return createRequire(join(packageRoot(), 'package.json'))(name);
}

/** The folder of `package.json`: the checkout, or the installed package. */
export function packageRoot(): string {
  const root = nearestPackage();
  if (OWN_FILES.some((file) => existsSync(join(root, file)))) return root;
  // This code is part of a user's bundle.
  try {
    return dirname(createRequire(__filename).resolve('keelson/package.json'));
  } catch (cause) {
    const need = 'This part of keelson needs native modules and files that a bundle cannot hold';
    const cure = process.env['NEXT_RUNTIME']
      ? "Add serverExternalPackages: ['keelson'] to next.config.js"
      : `Install keelson where ${__filename} can require it`;
    throw new Error(`${need}. ${cure}.`, { cause });
  }
}

function nearestPackage(): string {
  for (let at = __dirname; ; at = dirname(at)) {
    if (existsSync(join(at, 'package.json')) || at === dirname(at)) return at;
  }
}
