// Uploads files into a directory of a volume, one after the other. It asks before it replaces one.

import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { isOrionError } from '../../src/lib/errors.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { plural } from '../../src/views/model/wording.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { closeDialog, holdDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending } from '../ui/notices.tsx';
import { Bar } from '../ui/parts.tsx';
import { toast } from '../ui/toast.tsx';
import { childPath } from './places.ts';
import { writeFile } from './write-file.ts';

interface Target {
  readonly volume: string;
  /** The directory. */
  readonly path: string;
  readonly onWritten: () => void;
}

export function UploadButton(target: Target): VNode {
  const picker = useRef<HTMLInputElement>(null);
  const onChange = (input: HTMLInputElement): void => {
    const files = [...(input.files ?? [])];
    input.value = ''; // The same file can be chosen again.
    if (files.length > 0)
      openDialog(`Upload ${plural(files.length, 'file')}`, () => <Uploads files={files} {...target} />);
  };
  return (
    <>
      <button onClick={() => picker.current?.click()}>Upload</button>
      <input ref={picker} type="file" multiple hidden onChange={(event) => onChange(event.currentTarget)} />
    </>
  );
}

function Uploads({ files, ...target }: Target & { readonly files: readonly File[] }): VNode | null {
  const [{ done, written }, setCounts] = useState({ done: 0, written: 0 });
  const onDone = (isWritten: boolean): void => {
    const counts = { done: done + 1, written: written + Number(isWritten) };
    if (isWritten) target.onWritten();
    if (counts.done < files.length) return setCounts(counts);
    closeDialog();
    toast.set({ text: `${plural(counts.written, 'file')} uploaded`, tone: 'good' });
  };
  const file = files[done];
  return file === undefined ? null : <Upload key={done} file={file} target={target} onDone={onDone} />;
}

type Step =
  | { readonly kind: 'sending'; readonly bytes: number }
  | { readonly kind: 'exists' }
  | { readonly kind: 'failed'; readonly error: string };

interface UploadProps {
  readonly file: File;
  readonly target: Target;
  readonly onDone: (isWritten: boolean) => void;
}

function Upload({ file, target: { volume, path }, onDone }: UploadProps): VNode {
  const [step, setStep] = useState<Step>({ kind: 'sending', bytes: 0 });
  const closed = useMemo(() => new AbortController(), []);
  const onProgress = (bytes: number): void => setStep({ kind: 'sending', bytes });
  const send = (replaces: 'any' | undefined): void => {
    const { signal } = closed;
    onProgress(0);
    writeFile(file, { volume, path: childPath(path, file.name), replaces, signal, onProgress }).then(
      () => signal.aborted || onDone(true),
      (error: unknown) =>
        setStep(
          isOrionError(error, 'PRECONDITION_FAILED')
            ? { kind: 'exists' }
            : { kind: 'failed', error: failureText(error, 'page') },
        ),
    );
  };
  useEffect(() => send(undefined), []);
  useLayoutEffect(() => () => closed.abort(), []);
  const isFinal = step.kind === 'sending' && step.bytes === file.size;
  useLayoutEffect(() => (isFinal ? holdDialog() : undefined), [isFinal]);

  const name = printable(file.name);
  if (step.kind === 'failed')
    return (
      <>
        <p>{name}</p>
        <Pending response={step} text="" />
        <Close />
      </>
    );
  if (step.kind === 'exists')
    return (
      <>
        <p role="alert">
          {name} exists already. If you replace it, the present file stays in the timeline for 7 days.
        </p>
        <footer class="row">
          <button onClick={() => onDone(false)}>Skip</button>
          <button class="danger" onClick={() => send('any')}>
            Replace
          </button>
        </footer>
      </>
    );
  return (
    <>
      <p>
        {name}{' '}
        <span class="dim">
          · {formatBytes(step.bytes)} of {formatBytes(file.size)}
        </span>
      </p>
      <Bar parts={[[step.bytes, 'accent']]} whole={file.size} />
      <footer class="row">
        <span class="dim" aria-live="polite">
          {isFinal && 'Writing…'}
        </span>
        <button disabled={isFinal} onClick={closeDialog}>
          Cancel
        </button>
      </footer>
    </>
  );
}
