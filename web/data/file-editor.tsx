// Edits a text file of a volume. Save replaces only the version that the user has seen, and changes only the edited lines.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { isOrionError } from '../../src/lib/errors.ts';
import { withLineEndsOf } from '../../src/lib/line-ends.ts';
import type { VolumeText } from '../../src/model/volumes/files-schema.ts';
import { failureText, fetched } from '../../src/views/live/failure-text.ts';
import { type Fetched, valueOf } from '../../src/views/model/response.ts';
import { useOnce } from '../live/once.ts';
import { navigate } from '../router.ts';
import { client, useSession } from '../session/session.ts';
import { Pending } from '../ui/notices.tsx';
import { toast } from '../ui/toast.tsx';
import { writeFile } from './write-file.ts';

interface EditorProps {
  readonly volume: string;
  readonly path: string;
  /** The URL of its directory. */
  readonly back: string;
}

interface Draft {
  /** The version that was edited. */
  readonly base: VolumeText;
  readonly text: string;
}

/** By user, volume and path. They outlast a visit to another view, but stay in memory: files may contain passwords. */
const drafts = new Map<string, Draft>();

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

const byteOrderMark = /^\ufeff/;

/** As a textarea has it. */
const shown = ({ text }: VolumeText): string => text.replace(byteOrderMark, '').replaceAll(/\r\n?/g, '\n');

function contentOf({ base, text }: Draft): Blob {
  const [mark = ''] = byteOrderMark.exec(base.text) ?? [];
  return new Blob([mark, withLineEndsOf(base.text.slice(mark.length), text)]);
}

export function FileEditor(props: EditorProps): VNode {
  const { volume, path } = props;
  const key = `${useSession().name} ${volume} ${path}`;
  const response = useOnce(() => client.volume(volume).text(path));
  const base = valueOf(response);
  const draft = drafts.get(key) ?? (base && { base, text: shown(base) });
  if (draft === undefined) return <Pending response={response} text="Reading the file…" />;
  return <Editor {...props} draftKey={key} initial={draft} />;
}

function Editor({
  volume,
  path,
  back,
  draftKey,
  initial,
}: EditorProps & { readonly draftKey: string; readonly initial: Draft }): VNode {
  const [draft, setDraft] = useState(initial);
  const [isSaving, setSaving] = useState(false);
  const [error, setError] = useState<string>();
  /** The file, after it has changed meanwhile. */
  const [newer, setNewer] = useState<Fetched<VolumeText>>();
  const seen = valueOf(newer);
  const edit = (next: Draft): void => {
    if (next.text === shown(next.base)) drafts.delete(draftKey);
    else drafts.set(draftKey, next);
    setDraft(next);
  };
  const leave = (): void => {
    drafts.delete(draftKey);
    navigate(back);
  };
  const save = async (): Promise<void> => {
    const url = location.href;
    setSaving(true);
    setError(undefined);
    try {
      await writeFile(contentOf(draft), { volume, path, replaces: (seen ?? draft.base).sha256 });
      toast.set({
        text: 'The file was saved. Restart its app, if that reads it only at its start.',
        tone: 'good',
      });
      drafts.delete(draftKey);
      if (location.href === url) navigate(back);
    } catch (cause) {
      if (isOrionError(cause, 'PRECONDITION_FAILED'))
        setNewer(await fetched(client.volume(volume).text(path), 'page'));
      if (location.href === url) setError(failureText(cause, 'page'));
      else toast.set({ text: failureText(cause, 'page'), tone: 'bad' });
    }
    setSaving(false);
  };
  return (
    <div class="stack file-editor">
      <textarea
        class="mono"
        aria-label="Content"
        autocapitalize="off"
        autocomplete="off"
        spellcheck={false}
        readOnly={isSaving}
        value={draft.text}
        onInput={(event) => edit({ ...draft, text: event.currentTarget.value })}
      />
      {error !== undefined && <Pending response={{ error }} text="" />}
      {seen !== undefined && (
        <label class="field">
          The file as it is now
          <textarea class="mono" readOnly value={shown(seen)} />
        </label>
      )}
      <div class="row">
        <button
          class={seen === undefined ? 'primary' : 'danger'}
          disabled={isSaving || draft.text === shown(seen ?? draft.base)}
          onClick={() => void save()}
        >
          {seen === undefined ? 'Save' : 'Replace it with my text'}
        </button>
        <button disabled={isSaving} onClick={leave}>
          Discard
        </button>
        <span class="dim small" aria-live="polite">
          {isSaving ? 'Saving…' : 'The version that you replace stays in the timeline for 7 days.'}
        </span>
      </div>
    </div>
  );
}
