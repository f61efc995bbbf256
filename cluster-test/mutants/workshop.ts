/**
 * Copies of the build to break: each mutant gets hard links to `dist/`, with its patched files
 * compiled again. The copies are inside the project, so that they find its `node_modules`.
 */
import {
  cpSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { extname, join } from 'node:path';
import * as ts from 'typescript';
import { patched, type Mutant } from './mutant';
import { StaleUses } from './stale-uses';

/** Creates and removes the copies, under `.cache/`. */
export class Workshop {
  readonly #root: string;
  readonly #place: string;
  readonly #options: ts.CompilerOptions;
  /** Read once: the sources may be edited during a run. */
  readonly #sources = new Map<string, string>();
  #made = 0;

  constructor(root: string, mutants: readonly Mutant[]) {
    this.#root = root;
    this.#place = join(root, '.cache', `mutants-${process.pid}`);
    const read = (path: string): string => readFileSync(join(root, path), 'utf8');
    const { compilerOptions } = JSON.parse(read('tsconfig.json')) as { compilerOptions: object };
    const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, root);
    this.#options = { ...options, sourceMap: false };
    for (const { file } of mutants.flatMap(({ patches }) => patches)) {
      this.#sources.set(file, read(file));
    }
  }

  /** Describes each use, in the patches, of something that the code no longer has. */
  findStaleUses(mutants: readonly Mutant[]): readonly string[] {
    const uses = new StaleUses(this.#root, this.#options);
    return mutants.flatMap((mutant) =>
      uses.find(this.#patch(mutant)).map((message) => `${mutant.name}: ${message}`),
    );
  }

  /** Copies the unmodified build, and returns the copy's path. */
  build(): string {
    const place = join(this.#place, 'whole');
    rmSync(this.#place, { recursive: true, force: true });
    // With its own package.json, the copy spawns its own scripts rather than the project's.
    // The tests of conversions read the frozen data.
    for (const name of ['dist', 'monitoring', 'package.json', 'cluster-test/upgrade/frozen/data']) {
      cpSync(join(this.#root, name), join(place, name), { recursive: true });
    }
    // Some tests compare the generated codecs with their `.proto` files.
    for (const folder of ['base', 'raft', 'store']) {
      const filter = (path: string): boolean => ['', '.proto'].includes(extname(path));
      cpSync(join(this.#root, folder), join(place, folder), { recursive: true, filter });
    }
    // Bypass the bundle, which would not contain the patches.
    writeFileSync(join(place, 'dist', 'bin', 'main.js'), `require('./programs');`);
    return place;
  }

  /** Makes a copy with the mutant's patches; throws if one does not apply. */
  break(mutant: Mutant): string {
    const texts = this.#patch(mutant);
    const place = join(this.#place, `${++this.#made}`);
    linkAll(join(this.#place, 'whole'), place);
    for (const [path, text] of texts) this.#compile(text, path, place);
    return place;
  }

  /** Removes one copy. */
  discard(place: string): void {
    rmSync(place, { recursive: true, force: true });
  }

  /** Removes everything. */
  close(): void {
    rmSync(this.#place, { recursive: true, force: true });
  }

  #patch({ patches }: Mutant): ReadonlyMap<string, string> {
    const texts = new Map<string, string>();
    for (const patch of patches) {
      const before = texts.get(patch.file) ?? this.#sources.get(patch.file) ?? '';
      texts.set(patch.file, patched(before, patch));
    }
    return texts;
  }

  #compile(text: string, path: string, place: string): void {
    const { outputText } = ts.transpileModule(text, {
      compilerOptions: this.#options,
      fileName: path,
    });
    const to = join(place, 'dist', path.replace(/ts$/, 'js'));
    // Unlink before writing: the other copies share this file through hard links.
    rmSync(to, { force: true });
    writeFileSync(to, outputText);
  }
}

function linkAll(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const each of readdirSync(from, { withFileTypes: true })) {
    const source = join(from, each.name);
    const target = join(to, each.name);
    if (each.isDirectory()) linkAll(source, target);
    else linkSync(source, target);
  }
}
