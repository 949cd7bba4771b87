// The routes to the services of an app.

import type { VNode } from 'preact';
import { placeOfRoute } from '../../src/model/network/route-names.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { printable } from '../../src/views/text.ts';
import { addRoute } from '../actions/forms.tsx';
import { may } from '../session/session.ts';
import { Panel } from '../ui/parts.tsx';
import { Link } from '../ui/text.tsx';

export function Routes({ subject: { app, world } }: { readonly subject: AppSubject }): VNode | null {
  const routes = [...world.objects.Route.values()].filter(({ spec }) =>
    app.services.some(({ metadata }) => metadata.name === spec.service),
  );
  const mayAdd = may('developer') && app.services.some(({ spec }) => spec.ports.length > 0);
  if (routes.length === 0 && !mayAdd) return null;
  const button = (
    <button class="quiet" onClick={() => addRoute(app.name)}>
      Add a route
    </button>
  );
  return (
    <Panel title="Routes" aside={mayAdd && button}>
      {routes.length === 0 && <p class="dim">No host name leads to this app.</p>}
      <ul class="list items">
        {routes.map((route) => (
          <li key={route.metadata.name} data-row>
            <div>
              <Link to={refOf(route)} text={placeOfRoute(route.spec)} />
              <p class="dim small">{printable(`to ${route.spec.service}`)}</p>
            </div>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
