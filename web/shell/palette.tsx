// The dialog of the command palette. Its search is loaded after the first view, but its field must take the very next key.

import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { printable } from '../../src/views/text.ts';
import { NotLoaded, preloaded } from '../ui/lazy.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import type { Entry } from './palette-search.ts';

const loadFinder = preloaded(() => import('./palette-search.ts'));

export const openPalette = (): void => openDialog('Search or run a command', () => <Palette />);

function choose(entry: Entry | undefined): void {
  if (entry === undefined) return;
  closeDialog();
  entry.run();
}

function Palette(): VNode {
  const [{ text, index }, setState] = useState({ text: '', index: 0 });
  const [finder, setFinder] = useState<Awaited<ReturnType<typeof loadFinder>> | null>();
  const loading = useMemo(() => loadFinder().catch(() => null), []);
  useLayoutEffect(() => void loading.then(setFinder), [loading]);
  const [hasVerdicts, setHasVerdicts] = useState(false);
  useLayoutEffect(() => void finder?.loadVerdicts().then(() => setHasVerdicts(true)), [finder]);
  const entries = useMemo(() => finder?.search(text) ?? [], [finder, text, hasVerdicts]); // the list must not move under the user's hand
  useLayoutEffect(() => {
    document.querySelector(`#entry-${index}`)?.scrollIntoView({ block: 'nearest' });
  }, [index]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: entries.length - 1 }[event.key];
    if (event.key === 'Enter') {
      if (finder === undefined) void loading.then((loaded) => choose(loaded?.search(text)[0]));
      else choose(entries[index]);
    } else if (step === undefined || entries.length === 0) return;
    else setState({ text, index: (index + step) % entries.length });
    event.preventDefault();
  };
  return (
    <>
      <input
        role="combobox"
        aria-labelledby="dialog-title"
        aria-controls="entries"
        aria-expanded={entries.length > 0}
        aria-activedescendant={entries.length > 0 ? `entry-${index}` : undefined}
        autocapitalize="off"
        spellcheck={false}
        placeholder="web, logs web, scale web 3, drain pi-1 10m"
        onKeyDown={onKeyDown}
        onInput={(event) => setState({ text: event.currentTarget.value, index: 0 })}
      />
      <ul id="entries" class="entries" role="listbox" aria-label="Results" hidden={entries.length === 0}>
        {entries.map((entry, at) => (
          <li
            id={`entry-${at}`}
            class="row spread"
            role="option"
            aria-selected={at === index}
            onClick={() => choose(entry)}
          >
            {printable(entry.label)} <span class="dim small">{entry.hint}</span>
          </li>
        ))}
      </ul>
      {finder === null && <NotLoaded />}
      {finder && entries.length === 0 && (
        <p class="dim" role="status">
          Nothing matches.
        </p>
      )}
      <footer class="row">
        <button onClick={closeDialog}>Close</button>
      </footer>
    </>
  );
}
