// The user's apps: state, links, backups, and whether they survive the loss of a machine. Those that need attention come first.

import type { VNode } from 'preact';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { type App, appsOf, severityOf } from '../../src/views/apps/apps.ts';
import { endpointsIn } from '../../src/views/apps/endpoints.ts';
import { obstacleText, readSurvival, survivalLine, survivalTone } from '../../src/views/apps/survival.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { stateSpan, stateTones } from '../../src/views/model/states.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { useParam } from '../router.ts';
import { client, may } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { Panel } from '../ui/parts.tsx';
import { Badge, capitalized, Link, withCode } from '../ui/text.tsx';
import { Urls } from './links.tsx';
import { usePlans } from './loss-plans.ts';

const appsMax = 8;
const servicesMax = 4;

export function Apps(): VNode {
  const { world } = store;
  const [extent, setExtent] = useParam('apps');
  const isAll = extent === 'all';
  const { plans } = usePlans(['apps'], () => readSurvival(client));
  const apps = appsOf(world, endpointsIn(world), valueOf(plans.get('apps'))).toSorted(
    (a, b) => severityOf(stateTones[b.state]) - severityOf(stateTones[a.state]),
  );
  const toggle = (
    <button aria-pressed={isAll} onClick={() => setExtent(isAll ? '' : 'all')}>
      All {apps.length} apps
    </button>
  );
  return (
    <Panel title="Apps" aside={apps.length > appsMax ? toggle : <a href="/services">All services</a>}>
      {apps.length === 0 ? (
        <p class="empty dim">No apps yet. {may('developer') && <a href="/deploy">Start your first one</a>}</p>
      ) : (
        <ul class="list apps">
          {apps.slice(0, isAll ? undefined : appsMax).map((app) => (
            <AppRow key={app.name} {...app} />
          ))}
        </ul>
      )}
    </Panel>
  );
}

const AppRow = ({ name, services, state, urls, data, view }: App): VNode => (
  <li data-row>
    <p class="row">
      <Link
        to={
          services[0] === undefined
            ? { kind: 'Job', name: view?.status.jobs[0] ?? name }
            : { kind: 'Service', name: services[0] }
        }
        text={name}
      />
      {services.length > 1 &&
        services.slice(0, servicesMax).map((service) => (
          <a key={service} class="chip small" href={pathOf({ kind: 'Service', name: service })}>
            {service}
          </a>
        ))}
      {services.length > servicesMax && <span class="small dim">+{services.length - servicesMax}</span>}
    </p>
    <Badge {...stateSpan(state)} />
    {urls.length === 0 ? <span class="dim">Not published</span> : <Urls urls={urls} max={2} />}
    <span class={data.tone}>
      <Icon name="disk" /> {capitalized(data.text)}
    </span>
    {view && <Survival {...view} />}
  </li>
);

const verdicts = {
  yes: 'Survives its machine',
  manual: 'Survives its machine after a manual failover',
  no: 'Does not survive its machine',
} as const;

/** The verdict and the first obstacle. It unfolds to all obstacles, with their hints. */
function Survival(app: AppView): VNode {
  const { survives, obstacles, losesNothing } = app.status;
  const [first] = obstacles;
  const isEarly = survives === 'no' && survivalTone(app.status) !== 'bad';
  return (
    <details class="survival small">
      <summary>
        <span class={survivalTone(app.status)}>
          {verdicts[survives] + (isEarly ? ' yet' : '') + (losesNothing ? ', and loses nothing' : '')}
        </span>
        {first && <span class="dim">: {withCode(first.message)}</span>}
      </summary>
      {obstacles.length < 2 ? (
        <p>{withCode(survivalLine(app))}</p>
      ) : (
        obstacles.map((one) => <p key={one.message}>{withCode(`${obstacleText(one)}.`)}</p>)
      )}
    </details>
  );
}
