/**
 * Finds patches that still apply, but use a name or a signature that the code no longer has. Such
 * a mutant throws at once, so any test kills it, whether or not it would notice the bug.
 */
import { join } from 'node:path';
import * as ts from 'typescript';

/** Unknown names, properties and exports, wrong counts of arguments, and impossible calls. */
const STALE_CODES = new Set([2304, 2552, 2339, 2551, 2305, 2724, 2307, 2554, 2349]);

/** Checks the types of patched files. Other errors, such as an unused variable, are expected. */
export class StaleUses {
  readonly #root: string;
  readonly #options: ts.CompilerOptions;
  readonly #host: ts.CompilerHost;
  readonly #parsed = new Map<string, ts.SourceFile | undefined>();

  constructor(root: string, options: ts.CompilerOptions) {
    this.#root = root;
    this.#options = options;
    this.#host = ts.createCompilerHost(options);
  }

  /** The compiler's messages for `texts`, which replace the files at their relative paths. */
  find(texts: ReadonlyMap<string, string>): readonly string[] {
    const changed = new Map([...texts].map(([path, text]) => [join(this.#root, path), text]));
    const getSourceFile: ts.CompilerHost['getSourceFile'] = (path, version) => {
      const text = changed.get(path);
      if (text !== undefined) return ts.createSourceFile(path, text, version);
      return this.#parsed.getOrInsertComputed(path, () => this.#host.getSourceFile(path, version));
    };
    const paths = [...changed.keys()];
    const program = ts.createProgram(paths, this.#options, { ...this.#host, getSourceFile });
    return paths
      .flatMap((path) => program.getSemanticDiagnostics(program.getSourceFile(path)))
      .filter(({ code }) => STALE_CODES.has(code))
      .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '));
  }
}
