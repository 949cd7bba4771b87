// Edits that were not applied. They outlast a visit to another view and a new login, but stay in memory: manifests may contain passwords.

import { useState } from 'preact/hooks';
import { useSession } from '../session/session.ts';

/** By user and by the URL of their editor. */
const drafts = new Map<string, string>();

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

interface Draft {
  readonly text: string;
  readonly isEdited: boolean;
  readonly edit: (text: string) => void;
  readonly discard: () => void;
  readonly onApplied: () => void;
}

export function useDraft(initial: string): Draft {
  const key = `${useSession().name} ${location.search}`;
  const [saved, setSaved] = useState(initial);
  const [text, setText] = useState(drafts.get(key) ?? initial);
  const edit = (next: string): void => {
    if (next === saved) drafts.delete(key);
    else drafts.set(key, next);
    setText(next);
  };
  const onApplied = (): void => {
    drafts.delete(key);
    setSaved(text);
  };
  return { text, isEdited: text !== saved, edit, discard: () => edit(saved), onApplied };
}
