/** The pages of the package's exports, which TypeDoc generates from their types and comments. */
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  Application,
  ReflectionKind,
  TSConfigReader,
  type Reflection,
  type TypeDocOptions,
} from 'typedoc';
import * as markdown from 'typedoc-plugin-markdown';
import { amendDeclarations } from './amend';
import { arrangePages, type ApiPage } from './arrange';
import { PageLayout } from './layout';

const OPTIONS: TypeDocOptions & markdown.PluginOptions = {
  tsconfig: 'tools/generate-reference/tsconfig.declarations.json',
  entryPoints: [
    'dist/runtime/api-entry.d.ts',
    'dist/runtime/raft-entry.d.ts',
    'dist/runtime/store-entry.d.ts',
    'dist/testing/index.d.ts',
  ],
  plugin: [require.resolve('typedoc-plugin-missing-exports'), markdown.load],
  theme: 'tables',
  router: 'sections',
  readme: 'none',
  sort: [],
  logLevel: 'Warn',
  disableSources: true,
  skipErrorChecking: true,
  excludeExternals: true,
  excludeProtected: true,
  expandObjects: true,
  expandParameters: true,
  validation: { rewrittenLink: false },
};

/** By file name. The working directory must be the package's root, with built declarations. */
export async function apiPages(): Promise<Record<string, string>> {
  const app = await Application.bootstrapWithPlugins(OPTIONS, [new TSConfigReader()]);
  amendDeclarations(app.converter);
  const project = await app.convert();
  if (project === undefined) throw new Error('TypeDoc cannot read the declarations.');
  const pages = arrangePages(project);
  app.renderer.defineRouter('sections', SectionRouter);
  app.renderer.defineTheme('tables', themeFor(pages));
  using folder = mkdtempDisposableSync(join(tmpdir(), 'keelson-reference-'));
  await app.outputs.writeOutput({ name: 'markdown', path: folder.path }, project);
  if (app.logger.hasErrors()) throw new Error('TypeDoc cannot write the pages.');
  const files = pages.map(({ outline }) => `${outline.name}.md`);
  return Object.fromEntries(
    files.map((file) => [file, readFileSync(join(folder.path, file), 'utf8')]),
  );
}

/** Only a declaration with a heading has an anchor. */
class SectionRouter extends markdown.ModuleRouter {
  protected override buildAnchors(target: Reflection, pageTarget: Reflection): void {
    if (target.parent?.kindOf(ReflectionKind.Module)) super.buildAnchors(target, pageTarget);
  }
}

function themeFor(pages: readonly ApiPage[]): typeof markdown.MarkdownTheme {
  return class extends markdown.MarkdownTheme {
    override render(event: markdown.MarkdownPageEvent<Reflection>): string {
      const page = pages.find(({ outline }) => outline.name === event.model.name);
      return page === undefined ? '' : new PageLayout(this.getRenderContext(event), page).render();
    }
  };
}
