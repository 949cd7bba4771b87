// The first tab of an app: its problems, its services and jobs, its survival, its volumes and its events.

import type { VNode } from 'preact';
import { type AppMember, type AppMembers, membersOf, volumesOfApp } from '../../src/model/apps.ts';
import { isLive } from '../../src/model/services/replica.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { partOf } from '../../src/views/apps/parts.ts';
import { namesText } from '../../src/views/explain/loss.ts';
import { causesOf } from '../../src/views/model/causes.ts';
import { jobSpan } from '../../src/views/model/job-state.ts';
import { type Ref, refOf } from '../../src/views/model/refs.ts';
import { stateIn } from '../../src/views/model/service-state.ts';
import { stateSpan } from '../../src/views/model/states.ts';
import { objectOf } from '../../src/views/model/world.ts';
import { printable } from '../../src/views/text.ts';
import { editProgram } from '../actions/forms.tsx';
import { VolumeList, volumesNamed } from '../data/volumes.tsx';
import { store } from '../live/store.ts';
import { appPath } from '../paths.ts';
import { may } from '../session/session.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, Link } from '../ui/text.tsx';
import { LatestEvents } from '../views/latest-events.tsx';
import { Problems } from '../views/problems.tsx';
import { Survival } from './survival.tsx';

export function Summary({
  app,
  view,
}: {
  readonly app: AppMembers;
  readonly view: AppView | undefined;
}): VNode {
  const { world, wallMs } = store;
  const isOwn = partOf(app);
  const volumes = volumesNamed(volumesOfApp(app));
  const isAbout = ({ ref }: { readonly ref: Ref }): boolean => {
    const object = objectOf(world, ref);
    return object !== undefined && isOwn(object);
  };
  const causes = Array.from(causesOf(world, wallMs), (cause) => ({
    ...cause,
    effects: cause.effects.filter(isAbout),
  }));
  return (
    <>
      <Problems causes={causes.filter((cause) => isAbout(cause) || cause.effects.length > 0)} />
      <div class="columns">
        <Panel title={app.jobs.length > 0 ? 'Services and jobs' : 'Services'}>
          <ul class="list items">
            {membersOf(app).map((member) => (
              <Member key={member.metadata.uid} member={member} />
            ))}
          </ul>
        </Panel>
        <Survival app={app} view={view} />
      </div>
      {volumes.length > 0 && (
        <Panel title="Data" aside={<a href={appPath(app.name, 'data')}>Files and backups</a>}>
          <VolumeList volumes={volumes} />
        </Panel>
      )}
      <LatestEvents
        isShown={(event) =>
          isOwn(event) && (event.spec.type === 'Warning' || event.spec.regarding.kind !== 'Assignment')
        }
      />
    </>
  );
}

function Member({ member }: { readonly member: AppMember }): VNode {
  const { world } = store;
  const { kind, metadata, spec, status } = member;
  const nodes = world
    .assignmentsOfService(metadata.name)
    .filter(isLive)
    .map((one) => one.spec.node);
  const where = nodes.length === 0 ? '' : ` on ${namesText([...new Set(nodes)].sort())}`;
  const facts = [
    kind === 'Job'
      ? ['Job', ...(spec.schedule ?? [])].join(' · ')
      : `${status.ready} of ${status.desired} ready${where}`,
    spec.image?.split('@')[0],
  ];
  return (
    <li data-row>
      <div>
        <Link to={refOf(member)} />
        <p class="dim small">{printable(facts.filter(Boolean).join(' · '))}</p>
      </div>
      <Badge {...(kind === 'Job' ? jobSpan(member) : stateSpan(stateIn(world, member).word))} />
      {may('developer') && (
        <button class="quiet" onClick={() => editProgram(member)}>
          Edit
        </button>
      )}
    </li>
  );
}
