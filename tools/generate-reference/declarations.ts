/** What the reference shows of a declaration, and which other declarations that leads to. */
import {
  DeclarationReflection,
  makeRecursiveVisitor,
  ReflectionKind,
  type ReferenceType,
  type SomeType,
} from 'typedoc';

/** Whether a program can import a declaration. */
export type IsExported = (declaration: DeclarationReflection) => boolean;

/** An options type lists what it inherits. Any other links to its exported bases instead. */
export function linkedBases(owner: DeclarationReflection, isExported: IsExported): ReferenceType[] {
  if (owner.name.endsWith('Options')) return [];
  return (owner.extendedTypes ?? [])
    .filter((base) => base.type === 'reference')
    .filter(
      ({ reflection }) => reflection instanceof DeclarationReflection && isExported(reflection),
    );
}

/** The properties and methods of a type, or the fields of a constant. */
export function membersOf(
  owner: DeclarationReflection,
  isExported: IsExported,
): DeclarationReflection[] {
  const inBases = linkedBases(owner, isExported).flatMap(({ reflection }) =>
    ((reflection as DeclarationReflection).children ?? []).map(({ name }) => name),
  );
  const literal = owner.type?.type === 'reflection' ? owner.type.declaration : undefined;
  return (owner.children ?? literal?.children ?? []).filter(
    ({ name, flags }) => !flags.isInherited || !inBases.includes(name),
  );
}

/** The declarations that the section of `owner` links to, in the order of the links. */
export function namedBy(
  owner: DeclarationReflection,
  isExported: IsExported,
): DeclarationReflection[] {
  const found: DeclarationReflection[] = [];
  const visit = (type: SomeType): void => type.visit(visitor);
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => {
      const isOwnSection = reflection?.parent?.kindOf(ReflectionKind.Module) === true;
      if (isOwnSection && reflection instanceof DeclarationReflection) found.push(reflection);
    },
    reflection: ({ declaration }) =>
      [declaration, ...(declaration.children ?? [])].flatMap(typesOf).forEach(visit),
  });
  linkedBases(owner, isExported).forEach(visit);
  [owner, ...membersOf(owner, isExported)].flatMap(typesOf).forEach(visit);
  return found;
}

/** The fields with a comment in the object literals of a type, which the type's text omits. */
export function commentedFields(type: SomeType | undefined): DeclarationReflection[] {
  const found: DeclarationReflection[] = [];
  type?.visit(
    makeRecursiveVisitor({
      reflection: ({ declaration }) => {
        found.push(...(declaration.children ?? []).filter((field) => field.hasComment()));
      },
    }),
  );
  return found;
}

function typesOf(declaration: DeclarationReflection): SomeType[] {
  const ofSignatures = declaration
    .getAllSignatures()
    .flatMap(({ parameters = [], type }) => [...parameters.map((each) => each.type), type]);
  return [declaration.type, ...ofSignatures].filter((type) => type !== undefined);
}
