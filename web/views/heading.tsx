// The title of a page, with its commands as buttons.

import type { ComponentChildren, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { printable } from '../../src/views/text.ts';
import type { Command } from '../actions/commands.ts';
import { member } from '../federation/member.ts';

export function Heading(props: {
  readonly title: string;
  /** Default: `title`. */
  readonly windowTitle?: string;
  readonly commands?: readonly Command[];
  readonly children?: ComponentChildren;
}): VNode {
  const title = printable(props.title);
  const { windowTitle = title } = props;
  useEffect(() => void (document.title = `${windowTitle} · ${member ?? 'orion'}`), [windowTitle]);
  return (
    <header class="row spread">
      <div class="row">
        <h1>{title}</h1>
        {props.children}
      </div>
      <div class="row">
        {props.commands?.map(({ label, key, isDestructive, run }) => (
          <button
            key={key ?? label}
            class={isDestructive ? 'bad' : undefined}
            title={key && `Shortcut: ${key}`}
            onClick={run}
          >
            {label}
          </button>
        ))}
      </div>
    </header>
  );
}
