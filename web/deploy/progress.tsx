// Follows the rollout of an app: the cause while it is not ready, and its links once it is.

import type { ComponentChildren, VNode } from 'preact';
import type { Service } from '../../src/model/objects.ts';
import { deploymentOf } from '../../src/views/apps/deployment.ts';
import { endpointsIn, isBrowsable } from '../../src/views/apps/endpoints.ts';
import { whyUrl } from '../../src/views/explain/why-url.ts';
import { stateIn } from '../../src/views/model/service-state.ts';
import { store } from '../live/store.ts';
import { Urls } from '../overview/links.tsx';
import { useSignal } from '../signal.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, capitalized, Link, withCode } from '../ui/text.tsx';
import { RolloutBar } from '../views/rollout.tsx';
import { Diagnosis } from '../views/why.tsx';
import type { Attempt, Planned } from './attempt.ts';

/** Such as a missing certificate, or a port that another program has. */
function problemsAt(url: string): readonly string[] {
  const { objects } = store.world;
  return whyUrl(new URL(url), {
    routes: [...objects.Route.values()],
    services: [...objects.Service.values()],
    certificates: [...objects.Certificate.values()],
    nodes: [...objects.Node.values()],
  }).problems;
}

interface Props {
  readonly attempt: Attempt;
  readonly applied: Planned;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

export function Progress({ attempt, applied: { proposal, response }, children }: Props): VNode {
  useSignal(store.frame);
  const { name, next } = proposal;
  const { world } = store;
  const { phase, title, services } = deploymentOf(world, name, response);
  const isReady = phase === 'serving';
  const urls = isReady ? endpointsIn(world).of(...services) : [];
  const link = urls.find(isBrowsable);
  return (
    <div class="stack deploy-progress" aria-live="polite">
      <Panel title={title} aside={<Urls urls={urls} />}>
        {services.map((service) => (
          <ServiceRow service={service} />
        ))}
        {urls
          .filter(isBrowsable)
          .flatMap(problemsAt)
          .map((text) => (
            <p class="notice warn">{withCode(capitalized(text))}</p>
          ))}
        {isReady && next && (
          <p>
            Next, in a terminal: <code>{next}</code>
          </p>
        )}
        <div class="row">
          {link && (
            <a class="button primary" href={link} target="_blank" rel="noreferrer">
              Open {name}
            </a>
          )}
          <button onClick={() => void attempt.revise()}>Change and deploy again</button>
          {children}
        </div>
      </Panel>
      {services.map(({ kind, metadata }) => (
        <Diagnosis key={metadata.name} subject={{ kind, name: metadata.name }} />
      ))}
    </div>
  );
}

function ServiceRow({ service }: { readonly service: Service }): VNode {
  const { name } = service.metadata;
  const isUnchecked = service.spec.ports.length > 0 && service.spec.health?.ready === undefined;
  const { word, tone } = stateIn(store.world, service);
  return (
    <div class="field">
      <p class="row spread">
        <Link to={{ kind: 'Service', name }} /> <Badge text={word} tone={tone} />
      </p>
      <RolloutBar name={name} />
      {isUnchecked && <p class="dim small">It has no ready check, so its ports were not tested.</p>}
    </div>
  );
}
