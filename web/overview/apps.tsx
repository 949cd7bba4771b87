// The user's apps: state, links, backups, and whether they survive the loss of a machine. Those that need attention come first.

import type { VNode } from 'preact';
import { listUpdates } from '../../src/model/services/updates.ts';
import { type App, appsOf, severityOf } from '../../src/views/apps/apps.ts';
import { endpointsIn } from '../../src/views/apps/endpoints.ts';
import { readSurvival, survivalVerdict } from '../../src/views/apps/survival.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { stateSpan, stateTones } from '../../src/views/model/states.ts';
import { store } from '../live/store.ts';
import { appPath } from '../paths.ts';
import { useParam } from '../router.ts';
import { client, may } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { FilterField, usePage } from '../ui/paging.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { Badge, capitalized, withCode } from '../ui/text.tsx';
import { Urls } from './links.tsx';
import { usePlans } from './loss-plans.ts';

const appsMax = 8;

export function useApps(): readonly App[] {
  const { world } = store;
  const { plans } = usePlans(['apps'], () => readSurvival(client));
  return appsOf(world, endpointsIn(world), valueOf(plans.get('apps'))).toSorted(
    (a, b) => severityOf(stateTones[b.state]) - severityOf(stateTones[a.state]),
  );
}

export function Apps(): VNode {
  const apps = useApps();
  return (
    <Panel title="Apps" aside={<a href="/apps">All {apps.length > appsMax && apps.length} apps</a>}>
      <AppList apps={apps.slice(0, appsMax)} />
    </Panel>
  );
}

export function AllApps(): VNode {
  const filter = useParam('filter')[0].toLowerCase();
  const { rows, pager } = usePage(
    useApps().filter(({ name, state, services, urls }) =>
      [name, state, ...services, ...urls].some((text) => text.includes(filter)),
    ),
  );
  return (
    <Panel title="All apps" aside={<FilterField label="the apps" hint="A name, state or host" />}>
      {rows.length === 0 && filter !== '' ? (
        <Empty text="No app matches the filter." />
      ) : (
        <AppList apps={rows} />
      )}
      {pager}
    </Panel>
  );
}

const AppList = ({ apps }: { readonly apps: readonly App[] }): VNode =>
  apps.length === 0 ? (
    <p class="empty dim">No apps yet. {may('developer') && <a href="/deploy">Start your first one</a>}</p>
  ) : (
    <ul class="list apps">
      {apps.map((app) => (
        <AppRow key={app.name} {...app} />
      ))}
    </ul>
  );

function AppRow({ name, services, state, urls, data, view }: App): VNode {
  const hasUpdate = listUpdates(services.flatMap((one) => store.world.services.get(one) ?? [])).length > 0;
  const verdict = view && survivalVerdict(view, store.world);
  const [obstacle] = view?.status.obstacles ?? [];
  return (
    <li data-row>
      <p class="row">
        <a class="name" href={appPath(name)}>
          {name}
        </a>
        {hasUpdate && <Badge text="update available" tone="accent" />}
      </p>
      <Badge {...stateSpan(state)} />
      {urls.length === 0 ? <span class="dim">Not published</span> : <Urls urls={urls} max={2} />}
      <span class={data.tone}>
        <Icon name="disk" /> {capitalized(data.text)}
      </span>
      <p class="survival small dim">
        {verdict && <span class={verdict.tone === 'good' ? undefined : verdict.tone}>{verdict.text}</span>}
        {obstacle && withCode(`: ${obstacle.message}`)}
      </p>
    </li>
  );
}
