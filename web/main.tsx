// The entry of the dashboard.

import { render } from 'preact';
import { present } from '../src/lib/assert.ts';
import { startRouter } from './router.ts';
import { SessionGate } from './session/gate.tsx';
import { App } from './shell/app.tsx';

startRouter();
render(
  <SessionGate>
    <App />
  </SessionGate>,
  present(document.querySelector('#app') ?? undefined, 'index.html has the root element'),
);
