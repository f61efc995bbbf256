/** Corrects what TypeDoc reads from the declarations, before any page is written. */
import {
  Comment,
  Converter,
  ReflectionKind,
  TypeScript as ts,
  type Context,
  type DeclarationReflection,
} from 'typedoc';
import { flagOf, type Settings } from '../../base/arguments/settings';
import { API_SETTINGS, IMAGE_SETTINGS } from '../../setup/settings/settings';
import { code, fromHelp } from './markdown';

const SETTINGS: Settings = { ...API_SETTINGS, ...IMAGE_SETTINGS };

/** Describes the options that come from settings. A type does not inherit its base's comment. */
export function amendDeclarations(converter: Converter): void {
  const uncommented: DeclarationReflection[] = [];
  converter.on(Converter.EVENT_CREATE_DECLARATION, (context: Context, declaration) => {
    const [node] = context.getSymbolFromReflection(declaration)?.declarations ?? [];
    if (node === undefined) return;
    if (/\/setup\/settings\/[\w-]*settings\.d\.ts$/.test(node.getSourceFile().fileName)) {
      describeSetting(declaration);
    }
    const isType = declaration.kindOf(ReflectionKind.ClassOrInterface);
    if (isType && ts.getJSDocCommentsAndTags(node).length === 0) uncommented.push(declaration);
  });
  converter.on(Converter.EVENT_END, () => {
    for (const declaration of uncommented) delete declaration.comment;
  });
}

/** Describes an option with the help of its flag, without what concerns only a command line. */
function describeSetting(option: DeclarationReflection): void {
  const setting = Object.hasOwn(SETTINGS, option.name) ? SETTINGS[option.name] : undefined;
  if (setting === undefined) return;
  const help = setting.help.replace(/comma-separated |; repeatable| \(env: \w+\)/g, '');
  const byDefault = setting.default === undefined ? '' : ` (default: ${String(setting.default)})`;
  const unit = setting.kind === 'interval' ? ' In milliseconds.' : '';
  const text = `As ${code(flagOf(option.name, setting))}: ${fromHelp(help)}${byDefault}.${unit} `;
  option.comment = new Comment([{ kind: 'text', text }, ...(option.comment?.summary ?? [])]);
}
