// A field for YAML: a plain textarea with transparent text, over a coloured copy of that text.
// Why no editor library: the browser already provides undo, selection, input methods and access for screen readers.

import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { JsonSchema } from '../../src/protocol/api/json-schemas.ts';
import { complete, type Completion, indentAfter } from '../../src/views/completion.ts';

interface CodeFieldProps {
  readonly area: { current: HTMLTextAreaElement | null };
  readonly text: string;
  readonly onText: (text: string) => void;
  readonly schema: JsonSchema | undefined;
  /** From 1. */
  readonly badLines: ReadonlySet<number | undefined>;
}

interface Menu extends Completion {
  readonly chosen: number;
  /** From 0. */
  readonly line: number;
  readonly column: number;
}

/** No other API keeps the undo history of a textarea. */
const type = (text: string): void => void document.execCommand('insertText', false, text);

const linesToCaret = ({ value, selectionStart }: HTMLTextAreaElement): readonly string[] =>
  value.slice(0, selectionStart).split('\n');

export function CodeField({ area, text, onText, schema, badLines }: CodeFieldProps): VNode {
  const [menu, setMenu] = useState<Menu>();
  const close = (): void => setMenu(undefined);

  const accept = ({ prefix, suggestions }: Menu, at: number): void => {
    if (area.current === null) return;
    area.current.selectionStart -= prefix.length;
    type(suggestions[at]?.insert ?? '');
  };
  const onInput = (element: HTMLTextAreaElement): void => {
    onText(element.value);
    const next = menuAt(element, schema);
    setMenu(next?.prefix === '' ? undefined : next);
  };
  /** Returns false for a key that the browser should handle. */
  const onKey = ({ key, ctrlKey, metaKey }: KeyboardEvent, element: HTMLTextAreaElement): boolean => {
    if (ctrlKey && key === ' ') setMenu(menuAt(element, schema));
    else if (ctrlKey || metaKey) return false;
    else if (menu === undefined && key === 'Enter')
      type(`\n${indentAfter(linesToCaret(element).at(-1) ?? '')}`);
    else if (menu === undefined) return false;
    else if (key === 'Enter' || key === 'Tab') accept(menu, menu.chosen);
    else if (key === 'ArrowDown' || key === 'ArrowUp') setMenu(moved(menu, key === 'ArrowDown' ? 1 : -1));
    else if (key === 'Escape') close();
    else return false;
    return true;
  };

  return (
    <div class="yaml-field mono">
      <div>
        {text.split('\n').map((line, at) => (
          <div key={at} class={badLines.has(at + 1) && menu?.line !== at ? 'yaml-line invalid' : 'yaml-line'}>
            <span aria-hidden="true">{coloured(line)}</span>
            {menu?.line === at && <Suggestions menu={menu} onAccept={(chosen) => accept(menu, chosen)} />}
          </div>
        ))}
        <textarea
          ref={area}
          aria-label="Manifest"
          aria-invalid={badLines.size > 0}
          aria-autocomplete="list"
          aria-controls={menu && 'suggestions'}
          aria-activedescendant={menu && `suggestion-${menu.chosen}`}
          autocapitalize="off"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => onInput(event.currentTarget)}
          onKeyDown={(event) =>
            !event.isComposing && onKey(event, event.currentTarget) ? event.preventDefault() : close()
          }
          onBlur={close}
          onClick={close}
        />
      </div>
    </div>
  );
}

function menuAt(element: HTMLTextAreaElement, schema: JsonSchema | undefined): Menu | undefined {
  const found = schema && complete(schema, element.value, element.selectionStart);
  if (found === undefined) return undefined;
  const lines = linesToCaret(element);
  return {
    ...found,
    chosen: 0,
    line: lines.length - 1,
    column: (lines.at(-1)?.length ?? 0) - found.prefix.length,
  };
}

function moved(menu: Menu, step: number): Menu {
  const { length } = menu.suggestions;
  return { ...menu, chosen: (menu.chosen + step + length) % length };
}

function coloured(line: string): ComponentChildren {
  const [, lead, key, value, comment] = /^([ -]*)([\w./-]+:(?= |$))?(.*?)((?<!\S)#.*)?$/s.exec(line) ?? [];
  return (
    <>
      {lead}
      <span class="accent">{key}</span>
      {value}
      <span class="dim">{comment}</span>
    </>
  );
}

const suggestionsShown = 7;

function Suggestions({
  menu,
  onAccept,
}: {
  readonly menu: Menu;
  readonly onAccept: (at: number) => void;
}): VNode {
  const { suggestions, chosen, column } = menu;
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [menu]);
  const first = Math.max(0, chosen + 1 - suggestionsShown);
  return (
    <div
      ref={box}
      class="suggestions"
      style={{ '--column': `${column}ch` }}
      onMouseDown={(event) => event.preventDefault()}
    >
      <div id="suggestions" role="listbox" aria-label="Suggestions">
        {[...suggestions.entries()].slice(first, first + suggestionsShown).map(([at, one]) => (
          <div
            key={at}
            id={`suggestion-${at}`}
            role="option"
            aria-selected={at === chosen}
            aria-posinset={at + 1}
            aria-setsize={suggestions.length}
            onClick={() => onAccept(at)}
          >
            {one.label} <span class="dim">{one.type}</span>
          </div>
        ))}
      </div>
      <p class="dim">
        {suggestions.length > suggestionsShown && `${chosen + 1} of ${suggestions.length} · `}
        {suggestions[chosen]?.description.replaceAll('`', '')}
      </p>
    </div>
  );
}
