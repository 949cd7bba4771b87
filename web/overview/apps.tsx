// The user's apps: state, links, backups, and whether they survive the loss of a machine. Those that need attention come first.

import type { VNode } from 'preact';
import { type App, appsOf, severityOf } from '../../src/views/apps/apps.ts';
import { endpointsIn, isBrowsable } from '../../src/views/apps/endpoints.ts';
import { groupApps, hasUpdate, situationsAfter, updateSpan } from '../../src/views/apps/groups.ts';
import { readSurvival, survivalVerdict } from '../../src/views/apps/survival.ts';
import type { Cause } from '../../src/views/model/causes.ts';
import type { Span } from '../../src/views/model/cells.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { stateTones } from '../../src/views/model/states.ts';
import { store } from '../live/store.ts';
import { appPath } from '../paths.ts';
import { client, may } from '../session/session.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, capitalized } from '../ui/text.tsx';
import { Urls } from './links.tsx';
import { usePlans } from './loss-plans.ts';

/** With more apps, the overview has only their names, grouped by state. */
const rowsMax = 8;
const namesMax = 60;

export function useApps(): readonly App[] {
  const { world } = store;
  const { plans } = usePlans(['apps'], () => readSurvival(client));
  return appsOf(world, endpointsIn(world), valueOf(plans.get('apps'))).toSorted(
    (a, b) => severityOf(stateTones[b.state]) - severityOf(stateTones[a.state]),
  );
}

export function Apps({ causes }: Pick<Props, 'causes'>): VNode {
  const apps = useApps();
  const isMany = apps.length > rowsMax;
  return (
    <Panel title="Apps" aside={<a href="/apps">All {isMany && apps.length} apps</a>}>
      {isMany ? <AppGroups apps={apps} causes={causes} /> : <AppList apps={apps} causes={causes} />}
    </Panel>
  );
}

interface Props {
  readonly apps: readonly App[];
  readonly causes: readonly Cause[];
}

const AppGroups = (props: Props): VNode => (
  <ul class="list groups">
    {groupApps(props.apps, props.causes, store.world).map(({ title, apps }) => (
      <li key={title.text}>
        <h3>
          <Badge {...title} /> <span class="count">{apps.length}</span>
        </h3>
        <ul>
          {apps.slice(0, namesMax).map(({ name, state, urls: [url = ''] }) => (
            <li key={name}>
              <AppLink name={name} />
              {state === 'ready' && isBrowsable(url) && (
                <a class="url" href={url} target="_blank" rel="noreferrer" aria-label={`Open ${name}`} />
              )}
            </li>
          ))}
          {apps.length > namesMax && <li class="dim">and {apps.length - namesMax} more</li>}
        </ul>
      </li>
    ))}
  </ul>
);

const AppLink = ({ name }: { readonly name: string }): VNode => (
  <a class="name" href={appPath(name)}>
    {name}
  </a>
);

export function AppList({ apps, causes }: Props): VNode {
  if (apps.length === 0)
    return (
      <p class="empty dim">No apps yet. {may('developer') && <a href="/deploy">Start your first one</a>}</p>
    );
  const situationOf = situationsAfter(causes, store.world);
  return (
    <ul class="list apps">
      {apps.map((app) => (
        <AppRow key={app.name} app={app} situation={situationOf(app)} />
      ))}
    </ul>
  );
}

/** Good news is dim, and what could happen is no alarm. The page of the app has the obstacles. */
function AppRow({ app, situation }: { readonly app: App; readonly situation: Span }): VNode {
  const { name, state, urls, data, view } = app;
  const hasLostMachine = situation.text !== state;
  const verdict = view === undefined || hasLostMachine ? undefined : survivalVerdict(view, store.world);
  return (
    <li data-row>
      <p class="row">
        <AppLink name={name} />
        {hasUpdate(app, store.world) && <Badge {...updateSpan} />}
      </p>
      <Badge {...situation} />
      <Urls urls={urls} max={urls.length > 2 ? 1 : 2} />
      <span class={`small ${data.tone === 'good' || hasLostMachine ? 'dim' : data.tone}`}>
        {capitalized(data.text)}
      </span>
      <span
        class={verdict?.tone === 'good' ? 'small dim' : 'small'}
        title={view?.status.obstacles[0]?.message}
      >
        {verdict?.text}
      </span>
    </li>
  );
}
