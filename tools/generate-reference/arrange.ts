/** Distributes the declarations that TypeDoc found over the pages, and orders each page. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { DeclarationReflection, ReflectionKind, type ProjectReflection } from 'typedoc';
import { packageRoot } from '../../base/node/package-info';
import { namedBy, type IsExported } from './declarations';
import { OUTLINES, type Outline } from './outline';

/** One page, with its declarations by heading. */
export interface ApiPage {
  readonly outline: Outline;
  readonly sections: Readonly<Record<string, readonly DeclarationReflection[]>>;
  /** The exports at run time. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly isExported: IsExported;
}

const load = createRequire(join(packageRoot(), 'package.json'));

/** Replaces the project's modules with one for each page. What no page shows loses its links. */
export function arrangePages(project: ProjectReflection): ApiPage[] {
  const modules = project.getChildrenByKind(ReflectionKind.Module);
  const exported = new Set(modules.flatMap(exportsOf));
  const isExported: IsExported = (declaration) => exported.has(declaration);
  const placed = new Set<DeclarationReflection>();
  const pages = OUTLINES.map((outline): ApiPage => {
    const own = modules.filter(({ name }) => name === outline.entry).flatMap(exportsOf);
    const sections = sectionsOf(
      outline,
      own.filter((each) => !placed.has(each)),
      isExported,
      placed,
    );
    return { outline, sections, values: load(outline.entry) as ApiPage['values'], isExported };
  });
  for (const { outline, sections } of pages) {
    const page = new DeclarationReflection(outline.name, ReflectionKind.Module, project);
    project.registerReflection(page, undefined, undefined);
    project.addChild(page);
    for (const declaration of Object.values(sections).flat()) {
      (declaration.parent as DeclarationReflection).removeChild(declaration);
      declaration.parent = page;
      page.addChild(declaration);
    }
  }
  for (const module of modules) project.removeChild(module);
  return pages;
}

/** `export type *` also declares functions, which a program cannot call. */
function exportsOf(module: DeclarationReflection): DeclarationReflection[] {
  const values = load(module.name) as object;
  const isValue = ReflectionKind.Function | ReflectionKind.Variable;
  return (module.children ?? [])
    .filter((each) => !each.kindOf(ReflectionKind.Module | ReflectionKind.Reference))
    .filter((each) => !each.kindOf(isValue) || each.name in values);
}

/** Adds the declarations that it chooses to `placed`. */
function sectionsOf(
  outline: Outline,
  own: readonly DeclarationReflection[],
  isExported: IsExported,
  placed: Set<DeclarationReflection>,
): ApiPage['sections'] {
  const first = outline.first.map((name) => {
    const declaration = own.find((each) => each.name === name);
    if (declaration === undefined) throw new Error(`${outline.entry} does not export ${name}.`);
    return declaration;
  });
  const roots = outline.lowLevel === undefined ? own : first;
  const isShown = (each: DeclarationReflection): boolean =>
    isExported(each) ? own.includes(each) : (outline.innerTypes?.includes(each.name) ?? true);
  const shown = new Set(roots);
  // The loop also visits what it adds.
  for (const declaration of shown) {
    for (const next of namedBy(declaration, isExported)) {
      if (!placed.has(next) && isShown(next)) shown.add(next);
    }
  }
  for (const declaration of shown) placed.add(declaration);
  const unused = outline.innerTypes?.find((name) => ![...shown].some((each) => each.name === name));
  if (unused !== undefined) throw new Error(`Nothing in ${outline.name}.md names ${unused}.`);
  // An alias of options means little without its parts.
  const partsOf = (each: DeclarationReflection): DeclarationReflection[] =>
    each.kindOf(ReflectionKind.TypeAlias)
      ? namedBy(each, isExported).filter((part) => shown.has(part))
      : [];
  const main = new Set(first.flatMap((each) => [each, ...partsOf(each)]));
  const others = [...shown].filter((each) => !main.has(each)).sort(byName);
  return {
    'Start here': [...main],
    'Other exports': others.filter(isExported),
    'Types that are not exported': others.filter((each) => !isExported(each)),
  };
}

/** Orders by name. `localeCompare` is avoided, since its order depends on the machine. */
function byName(a: DeclarationReflection, b: DeclarationReflection): number {
  const left = a.name.toLowerCase();
  const right = b.name.toLowerCase();
  return Number(left > right) - Number(left < right);
}
