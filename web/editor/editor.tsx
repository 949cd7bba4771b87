// The manifest editor: the text on one side, its problems or its plan on the other.

import './editor.css';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ApplyResponse } from '../../src/protocol/api/api.ts';
import type { JsonSchema } from '../../src/protocol/api/json-schemas.ts';
import { printable } from '../../src/views/text.ts';
import { type Drafts, useDrafts } from '../drafts.ts';
import { read } from '../session/session.ts';
import { Loading } from '../ui/lazy.tsx';
import { withCode } from '../ui/text.tsx';
import { CodeField } from './code-field.tsx';
import { Plan } from './plan.tsx';
import { type Step, useReview } from './review.ts';

const example = `apiVersion: orion/v1
kind: Config
metadata:
  name: example
spec:
  services:
    - name: clock
      path: /tmp # a folder on the nodes
      command: [sh, -c, 'while sleep 5; do date; done']
      replicas: 1
`;

const headings: Readonly<Record<Step['kind'], string>> = {
  edited: 'Checking…',
  valid: 'The manifest is valid',
  failed: 'Problems',
  planning: 'Planning…',
  planned: 'Planned changes',
  replanned: 'The plan has changed',
  applying: 'Applying…',
  applied: 'Applied',
};

interface Draft {
  readonly text: string;
  readonly isEdited: boolean;
  readonly edit: (text: string) => void;
  readonly discard: () => void;
  readonly onApplied: () => void;
}

/** Each URL of the editor has its own. */
function useDraft(drafts: Drafts, initial: string): Draft {
  const key = `manifest ${location.search}`;
  const [saved, setSaved] = useState(initial);
  const [text, setText] = useState((drafts.get(key) as string | undefined) ?? initial);
  const edit = (next: string): void => {
    drafts.set(key, next === saved ? undefined : next);
    setText(next);
  };
  const onApplied = (): void => {
    drafts.set(key, undefined);
    setSaved(text);
  };
  return { text, isEdited: text !== saved, edit, discard: () => edit(saved), onApplied };
}

export function Editor({ initial = example }: { readonly initial?: string }): VNode {
  const drafts = useDrafts();
  return drafts === undefined ? <Loading /> : <DraftEditor drafts={drafts} initial={initial} />;
}

function DraftEditor({ drafts, initial }: { readonly drafts: Drafts; readonly initial: string }): VNode {
  const area = useRef<HTMLTextAreaElement>(null);
  const { text, isEdited, edit, discard, onApplied } = useDraft(drafts, initial);
  const [prune, setPrune] = useState(false);
  const { step, plan, apply } = useReview(text, prune);
  const schema = useSchema(step.kind === 'valid');
  useEffect(() => (step.kind === 'applied' ? onApplied() : undefined), [step]);
  const badLines = new Set(step.kind === 'failed' ? step.issues.map(({ line }) => line) : []);

  return (
    <div class="editor">
      <fieldset
        class="stack"
        disabled={step.kind === 'applying'}
        onKeyDown={({ key, ctrlKey, metaKey }) => key === 'Enter' && (ctrlKey || metaKey) && plan()}
      >
        <CodeField area={area} text={text} onText={edit} schema={schema} badLines={badLines} />
        <div class="row spread">
          <div class="row">
            <button type="button" class={'response' in step ? '' : 'primary'} onClick={plan}>
              Plan
            </button>
            {isEdited && (
              <button type="button" class="quiet" onClick={discard}>
                Discard edits
              </button>
            )}
          </div>
          {schema !== undefined && (
            <p class="dim small">
              <kbd>Ctrl Space</kbd> completes, <kbd>Ctrl Enter</kbd> plans
            </p>
          )}
        </div>
        <label class="editor-option">
          <input type="checkbox" checked={prune} onChange={() => setPrune(!prune)} /> Prune: delete objects
          that this manifest no longer lists
        </label>
      </fieldset>
      <section class="card stack" aria-label="Review">
        <h2 aria-live="polite">{headings[step.kind]}</h2>
        {step.kind === 'valid' && (
          <p class="dim">Plan it to see what would change. Nothing changes until you apply the plan.</p>
        )}
        {step.kind === 'failed' && <Problems {...step} onLine={(line) => selectLine(area.current, line)} />}
        {step.kind === 'replanned' && (
          <p class="notice warn">
            The cluster changed meanwhile, so nothing was applied. Review the new plan.
          </p>
        )}
        {'response' in step && <Plan response={step.response} />}
        {'response' in step && step.kind !== 'applied' && (
          <ApplyButton response={step.response} onApply={apply} />
        )}
      </section>
    </div>
  );
}

function Problems({
  message,
  issues,
  onLine,
}: Extract<Step, { kind: 'failed' }> & { readonly onLine: (line: number) => void }): VNode {
  return (
    <div class="editor-problems stack" role="alert">
      {issues.length === 0 && <p class="notice bad">{withCode(message)}</p>}
      {issues.map(({ path, line, message: text }, at) => (
        <div key={at} class="notice bad">
          <p>
            {path !== '' && <code>{printable(path)}</code>}
            {withCode(text)}
          </p>
          {line !== undefined && (
            <button type="button" class="small" onClick={() => onLine(line)}>
              Line {line}
            </button>
          )}
        </div>
      ))}
    </div>
  );
}

function ApplyButton({
  response,
  onApply,
}: {
  readonly response: ApplyResponse;
  readonly onApply: (response: ApplyResponse) => void;
}): VNode {
  if (response.changes.every(({ action }) => action === 'unchanged'))
    return <p class="dim">The cluster already matches this manifest.</p>;
  const deleted = response.changes.filter(({ action }) => action === 'deleted').map(({ name }) => name);
  return (
    <button
      type="button"
      class={deleted.length === 0 ? 'primary' : 'danger'}
      onClick={() => onApply(response)}
    >
      {deleted.length === 0 ? 'Apply' : `Apply and delete ${deleted.join(', ')}`}
    </button>
  );
}

function selectLine(area: HTMLTextAreaElement | null, line: number): void {
  if (area === null) return;
  const lines = area.value.split('\n').slice(0, line);
  const end = lines.join('\n').length;
  area.setSelectionRange(end - (lines.at(-1)?.trimStart().length ?? 0), end);
  area.focus();
  area.parentElement?.children[line - 1]?.scrollIntoView({ block: 'nearest' });
}

/** The schema of the cluster's own version. After a failure, it is requested again when `isConnected` changes. */
function useSchema(isConnected: boolean): JsonSchema | undefined {
  const [schema, setSchema] = useState<JsonSchema>();
  useEffect(() => {
    if (schema !== undefined) return;
    read('/api/openapi.json').then(
      (text) =>
        setSchema(
          (JSON.parse(text) as { components: { schemas: { Manifest: JsonSchema } } }).components.schemas
            .Manifest,
        ),
      () => undefined, // The editor works without completion.
    );
  }, [isConnected]);
  return schema;
}
