/** YAML and diffs. Large ones are rendered a part at a time. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { InspectedObject, ObjectPair } from '../../../apiserver/control/inspection/contract';
import { plural } from '../../model/format';
import { changedWords, foldLine, type DiffLine } from '../../model/line-diff';
import { yamlLines } from '../../model/object-yaml';
import { changedPaths, diffYaml } from '../../model/yaml-diff';

const PAGE_LINES = 1000;
const PREVIEW_LINES = 24;
const LINE_TAGS = { same: 'div', added: 'ins', removed: 'del' } as const;

interface YamlProps {
  readonly object: InspectedObject;
  readonly showsBookkeeping: boolean;
}

/** One state of an object. */
export function Yaml({ object, showsBookkeeping }: YamlProps): VNode {
  const lines = useMemo(
    () => yamlLines(object, showsBookkeeping).map((text): DiffLine => ({ kind: 'same', text })),
    [object, showsBookkeeping],
  );
  return (
    <div class="code yaml">
      <Lines lines={lines} initialLimit={PAGE_LINES} />
    </div>
  );
}

interface DiffProps {
  readonly pair: ObjectPair;
  readonly showsBookkeeping: boolean;
  readonly isPreview?: boolean;
}

/** What differs between two states. */
export function Diff({ pair, showsBookkeeping, isPreview = false }: DiffProps): VNode {
  const [isWhole, setWhole] = useState(false);
  const all = useMemo(
    () =>
      diffYaml(
        yamlLines(pair.previous, showsBookkeeping),
        yamlLines(pair.object, showsBookkeeping),
      ),
    [pair, showsBookkeeping],
  );
  const changed = useMemo(() => changedPaths(all), [all]);
  if (all.length === 0) {
    return <p class="code note">{pair.problem ?? 'It exists at neither revision.'}</p>;
  }
  return (
    <div class="code diff">
      {changed.length < all.length && (
        <button class="link context" onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'Changes only' : 'Whole object'}
        </button>
      )}
      {changed.length === 0 && (
        <p class="note">No difference{showsBookkeeping ? '' : ' outside bookkeeping fields'}.</p>
      )}
      <Lines
        lines={isWhole ? all : changed}
        initialLimit={isPreview && !isWhole ? PREVIEW_LINES : PAGE_LINES}
      />
    </div>
  );
}

/** Lines of text, with a button for those beyond the limit. */
export function Lines({ lines, initialLimit }: { lines: DiffLine[]; initialLimit: number }): VNode {
  const [extra, setExtra] = useState(0);
  const limit = initialLimit + extra;
  const rendered = useMemo(
    () => lines.slice(0, limit).map((line) => <Line line={line} />),
    [lines, limit],
  );
  return (
    <>
      {rendered}
      {lines.length > limit && (
        <button class="link more" onClick={() => setExtra(extra + PAGE_LINES)}>
          {plural(lines.length - limit, 'more line')}
        </button>
      )}
    </>
  );
}

function Line({ line }: { line: DiffLine }): VNode {
  const [isWhole, setWhole] = useState(false);
  const Tag = LINE_TAGS[line.kind];
  const spans = useMemo(() => changedWords(line), [line]);
  return (
    <Tag class="line">
      {(isWhole ? spans : foldLine(spans)).map(({ text, isChanged, isFolded }, index) => {
        if (isFolded) {
          // After many edits, a marked part also has text that has stayed.
          return (
            <button class="link fold" onClick={() => setWhole(true)}>
              … {plural(text.length, 'more character')}
            </button>
          );
        }
        if (isChanged) return text && <mark>{text}</mark>;
        return line.kind === 'same' && index === 0 ? highlightKey(text) : text;
      })}
    </Tag>
  );
}

function highlightKey(text: string): ComponentChildren {
  const key = /^ *(- )*[^\s'"]+:(?= |$)/.exec(text)?.[0] ?? '';
  return [<span class="key">{key}</span>, text.slice(key.length)];
}
