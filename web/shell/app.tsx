// The frame around every view.

import type { VNode } from 'preact';
import { useUrl } from '../router.ts';
import { Editor, Logs, Terminal } from './on-demand.ts';

export function App(): VNode {
  const [, section, name = '', tab] = useUrl().pathname.split('/');
  return (
    <main class="stack">
      <h1>{section === 'apply' ? 'Apply a manifest' : name || 'Overview'}</h1>
      {section === 'apply' && <Editor />}
      {tab === 'logs' && <Logs service={name} />}
      {tab === 'exec' && <Terminal service={name} replicas={[0]} />}
    </main>
  );
}
