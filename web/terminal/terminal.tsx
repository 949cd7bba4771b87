// `orion exec -it` in the page. Only a click starts a program, so that no link can.

import './terminal.css';
import type { Terminal as Xterm } from '@xterm/xterm';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../../src/lib/errors.ts';
import { useParam } from '../router.ts';
import { exec, type ExecTarget } from './exec.ts';
import { openScreen } from './screen.ts';

const bestShell = 'command -v bash >/dev/null && exec bash; exec sh';

interface Status {
  readonly text: string;
  readonly tone: 'dim' | 'good' | 'bad';
  readonly isActive?: true;
}

export function Terminal({
  service,
  replicas,
}: {
  readonly service: string;
  readonly replicas: readonly number[];
}): VNode {
  const [wanted, setWanted] = useParam('replica');
  const [command, setCommand] = useState('');
  const [target, setTarget] = useState<ExecTarget>();
  const [forReader, setForReader] = useState(false);
  const { box, status } = useExec(target, forReader);
  const { isActive = false } = status;
  const replica = replicas.find((index) => String(index) === wanted) ?? replicas[0];

  const submit = (event: Event): void => {
    event.preventDefault();
    if (isActive || replica === undefined) return setTarget(undefined);
    setTarget({ service, replica, command: ['/bin/sh', '-c', command.trim() || bestShell] });
  };

  return (
    <section class="exec stack" aria-label="Terminal">
      <form class="row" onSubmit={submit}>
        <select
          aria-label="Replica"
          value={replica}
          disabled={isActive}
          onChange={(event) => setWanted(event.currentTarget.value)}
        >
          {replicas.length === 0 && <option>No replica runs</option>}
          {replicas.map((index) => (
            <option key={index} value={index}>
              Replica {index}
            </option>
          ))}
        </select>
        <input
          aria-label="Command"
          placeholder="Command (default: a shell)"
          autocapitalize="off"
          spellcheck={false}
          value={command}
          disabled={isActive}
          onInput={(event) => setCommand(event.currentTarget.value)}
        />
        <button type="submit" class={isActive ? '' : 'primary'} disabled={!isActive && replica === undefined}>
          {isActive ? 'Disconnect' : 'Connect'}
        </button>
      </form>
      <div class="exec-frame">
        {target === undefined && <p>Connect to run a command in the folder and environment of a replica.</p>}
        <div ref={box} />
      </div>
      <div class="row spread small">
        <p class={status.tone} role="status">
          {status.text}
        </p>
        <label class="row dim">
          <input type="checkbox" checked={forReader} onChange={() => setForReader(!forReader)} />
          Screen reader mode
        </label>
      </div>
    </section>
  );
}

/** Runs `target` in a terminal inside `box`. */
function useExec(
  target: ExecTarget | undefined,
  forReader: boolean,
): { readonly box: { current: HTMLDivElement | null }; readonly status: Status } {
  const box = useRef<HTMLDivElement>(null);
  const [screen, setScreen] = useState<Xterm>();
  const [status, setStatus] = useState<Status>();
  useEffect(() => {
    if (target === undefined || box.current === null) return setStatus(undefined);
    const stop = new AbortController();
    const { signal } = stop;
    const report = (next: Status): void => (signal.aborted ? undefined : setStatus(next));
    const terminal = openScreen(box.current, signal);
    const onOpen = (): void => {
      report({
        text: `Connected to ${target.service}/${target.replica}. Shift+Tab leaves the terminal.`,
        tone: 'good',
        isActive: true,
      });
      terminal.focus();
    };
    setScreen(terminal);
    report({ text: 'Connecting…', tone: 'dim', isActive: true });
    exec(terminal, target, { signal, onOpen }).then(
      (code) => report({ text: `The program exited with code ${code}.`, tone: code === 0 ? 'dim' : 'bad' }),
      (error: unknown) => report({ text: messageOf(error), tone: 'bad' }),
    );
    return () => {
      stop.abort();
      setScreen(undefined);
    };
  }, [target]);
  useEffect(() => {
    if (screen !== undefined) screen.options.screenReaderMode = forReader;
  }, [screen, forReader]);
  return { box, status: status ?? { text: 'Not connected.', tone: 'dim' } };
}
