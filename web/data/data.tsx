// The data of an app or of one volume: its timeline, or with `?at=` the files of one moment.

import './data.css';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { followsDefault } from '../../src/model/volumes/targets.ts';
import {
  dataOfApp,
  dataOfVolume,
  keyOf,
  type Restorable,
  timelineVersionOf,
} from '../../src/views/apps/restore.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { type Command, commandsFor } from '../actions/commands.ts';
import { appCommand } from '../apps/commands.tsx';
import { useOnce } from '../live/once.ts';
import { setupCommands } from '../overview/setup/commands.tsx';
import { useParam } from '../router.ts';
import { client, may } from '../session/session.ts';
import { Pending, Warnings } from '../ui/notices.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import type { About } from '../views/lists.tsx';
import { Files } from './files.tsx';
import { live } from './places.ts';
import { Timeline } from './timeline.tsx';
import { VolumeList, volumesNamed } from './volumes.tsx';

export function AppData({ subject }: { readonly subject: AppSubject }): VNode {
  if (subject.volumes.length === 0)
    return <Empty text="This app has no volumes, so orion has no copies or backups of it." />;
  return <Data data={dataOfApp(subject)} backUp={appCommand('backup', subject)} />;
}

export const VolumeData = ({ subject }: About): VNode => (
  <Data
    data={dataOfVolume(subject.name, volumesNamed([subject.name]))}
    backUp={commandsFor(subject).find(({ key }) => key === 'b')}
  />
);

function Data({ data, backUp }: { readonly data: Restorable; readonly backUp: Command | undefined }): VNode {
  const { volumes } = data;
  const [at] = useParam('at');
  const [refreshes, setRefreshes] = useState(0);
  const response = useOnce(
    () => data.readTimeline(client),
    [refreshes, at === '', timelineVersionOf(data)].join(' '),
  );
  const history = valueOf(response);
  const moment = history?.moments.find((one) => keyOf(one) === at);
  if (at === live || moment !== undefined) return <Files volumes={volumes} moment={moment} />;
  const commands = (
    <div class="row">
      {may('admin') && volumes.some((one) => one.spec.backup === undefined && followsDefault(one)) && (
        <button onClick={setupCommands.volumes.run}>{setupCommands.volumes.label}</button>
      )}
      {backUp && <button onClick={backUp.run}>Back up now</button>}
    </div>
  );
  return (
    <>
      {at !== '' && history && <Warnings texts={['That entry is no longer in the timeline.']} />}
      <Panel title={volumes.length === 1 ? 'Volume' : 'Volumes'} aside={commands}>
        <VolumeList volumes={volumes} />
      </Panel>
      <Panel
        title="Timeline"
        aside={
          <button class="quiet" onClick={() => setRefreshes(refreshes + 1)}>
            Refresh
          </button>
        }
      >
        <Warnings texts={history?.warnings} />
        <Timeline data={data} moments={history?.moments ?? []} />
        <Pending response={response} text="Listing copies and backups…" />
      </Panel>
    </>
  );
}
