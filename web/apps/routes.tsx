// The routes to the services of an app.

import type { VNode } from 'preact';
import { routesOf } from '../../src/views/apps/routes.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { printable } from '../../src/views/text.ts';
import { mayChangeApp } from '../actions/abilities.ts';
import { addRoute } from '../actions/forms.tsx';
import { Panel } from '../ui/parts.tsx';
import { Link } from '../ui/text.tsx';

export function Routes({ subject }: { readonly subject: AppSubject }): VNode | null {
  const { routes, isRoutable } = routesOf(subject);
  const mayAdd = mayChangeApp(subject.app.name) && isRoutable;
  if (routes.length === 0 && !mayAdd) return null;
  const button = (
    <button class="quiet" onClick={() => addRoute(subject.app.name)}>
      Add a route
    </button>
  );
  return (
    <Panel title="Routes" aside={mayAdd && button}>
      {routes.length === 0 && <p class="dim">No host name leads to this app.</p>}
      <ul class="list items">
        {routes.map(({ ref, place, service }) => (
          <li key={ref.name} data-row>
            <div>
              <Link to={ref} text={place} />
              <p class="dim small">{printable(`to ${service}`)}</p>
            </div>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
