// The first tab of an app: its problems, its services and jobs, its survival, its volumes and its events.

import type { VNode } from 'preact';
import {
  dataAgesOf,
  eventFilterOf,
  memberFactsOf,
  problemsOfApp,
  usageOf,
} from '../../src/views/apps/facts.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { coresOf, formatBytes, printable } from '../../src/views/text.ts';
import { mayChangeApp, mayDo } from '../actions/abilities.ts';
import { addJob, editProgram } from '../actions/forms.tsx';
import { VolumeList } from '../data/volumes.tsx';
import { useCurrentUsage } from '../live/responses.ts';
import { appPath } from '../paths.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, Link } from '../ui/text.tsx';
import { LatestEvents } from '../views/latest-events.tsx';
import { Problems, useProblems } from '../views/problems.tsx';
import { Routes } from './routes.tsx';
import { Survival } from './survival.tsx';

export function Summary({ subject }: { readonly subject: AppSubject }): VNode {
  const { app, volumes } = subject;
  useCurrentUsage(true);
  const problems = useProblems();
  const usage = usageOf(subject);
  const { copy, backup } = dataAgesOf(subject);
  return (
    <>
      <Problems problems={problemsOfApp(subject, problems)} />
      <div class="columns">
        <Panel
          title={app.jobs.length > 0 ? 'Services and jobs' : 'Services'}
          aside={
            usage && (
              <span class="dim small">
                CPU {coresOf(usage.cpu)} · memory {formatBytes(usage.memory)}
              </span>
            )
          }
        >
          <ul class="list items">
            {memberFactsOf(subject).map(({ member, name, state, details }) => (
              <li key={member.kind + name} data-row>
                <div>
                  <Link to={refOf(member)} />
                  <p class="dim small">{printable(details.join(' · '))}</p>
                </div>
                <Badge {...state} />
                {mayDo(refOf(member), 'change') && (
                  <button class="quiet" onClick={() => editProgram(member)}>
                    Edit
                  </button>
                )}
              </li>
            ))}
          </ul>
          {mayChangeApp(app.name) && (
            <div class="row">
              <button onClick={() => addJob(app.name)}>Add a job</button>
            </div>
          )}
        </Panel>
        <Survival subject={subject} />
      </div>
      <Routes subject={subject} />
      {volumes.length > 0 && (
        <Panel title="Data" aside={<a href={appPath(app.name, 'data')}>Files and backups</a>}>
          {volumes.length > 1 && (
            <p class="dim small">
              Oldest copy: {copy.text} · oldest backup: {backup.text}
            </p>
          )}
          <VolumeList volumes={volumes} />
        </Panel>
      )}
      <LatestEvents isShown={eventFilterOf(subject)} />
    </>
  );
}
