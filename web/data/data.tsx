// The data of an app or of one volume: its timeline, or with `?at=` the files of one moment.

import './data.css';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { OrionClient } from '../../src/client/client.ts';
import { type AppMembers, volumesOfApp } from '../../src/model/apps.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { AppHistory } from '../../src/model/volumes/history-schema.ts';
import { leadOf, momentsOf } from '../../src/model/volumes/moments.ts';
import { followsDefault } from '../../src/model/volumes/targets.ts';
import { send, write } from '../../src/views/model/questions.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { settle } from '../actions/settle.tsx';
import { useOnce } from '../live/once.ts';
import { setupCommands } from '../overview/setup/commands.tsx';
import { useParam } from '../router.ts';
import { client, may } from '../session/session.ts';
import { Pending, Warnings } from '../ui/notices.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import type { About } from '../views/lists.tsx';
import { Files } from './files.tsx';
import { keyOf, live } from './places.ts';
import { type Restorable, Timeline } from './timeline.tsx';
import { VolumeList, volumesNamed } from './volumes.tsx';

interface Subject extends Restorable {
  readonly readHistory: () => Promise<Pick<AppHistory, 'moments' | 'warnings'>>;
  readonly backUp: (client: OrionClient) => Promise<unknown>;
}

export function AppData({ app }: { readonly app: AppMembers }): VNode {
  const { name } = app;
  const volumes = volumesNamed(volumesOfApp(app));
  if (volumes.length === 0)
    return <Empty text="This app has no volumes, so orion has no copies or backups of it." />;
  return (
    <Data
      name={name}
      volumes={volumes}
      readHistory={() => client.appVolumes(name).history()}
      backUp={(own) => own.appVolumes(name).backup()}
      restore={(own, { id, isPartial }, withVersion) =>
        own.appVolumes(name).restore({ at: id, partial: isPartial, withVersion })
      }
    />
  );
}

export function VolumeData({ subject: { name } }: About): VNode {
  const volumes = volumesNamed([name]);
  const readHistory: Subject['readHistory'] = async () => {
    const { entries, warnings } = await client.volume(name).history();
    return { moments: momentsOf(volumes.map((volume) => ({ volume, entries }))), warnings };
  };
  return (
    <Data
      name={name}
      volumes={volumes}
      readHistory={readHistory}
      backUp={(own) => own.volume(name).backup()}
      restore={(own, moment, withVersion) => own.volume(name).restore({ at: leadOf(moment).id, withVersion })}
    />
  );
}

/** Listing backups costs requests to their target, so the history is read again only when these change. */
const versionOf = ({ metadata, status }: Volume): string =>
  [
    metadata.resourceVersion,
    ...(status.copies ?? []).map(({ epoch, number }) => `${epoch}.${number}`),
  ].join();

function Data(subject: Subject): VNode {
  const { name, volumes, readHistory, backUp } = subject;
  const [at] = useParam('at');
  const [refreshes, setRefreshes] = useState(0);
  const response = useOnce(readHistory, [refreshes, at === '', ...volumes.map(versionOf)].join(' '));
  const history = valueOf(response);
  const moment = history?.moments.find((one) => keyOf(one) === at);
  if (at === live || moment !== undefined) return <Files volumes={volumes} moment={moment} />;
  const commands = (
    <div class="row">
      {may('admin') && volumes.some((one) => one.spec.backup === undefined && followsDefault(one)) && (
        <button onClick={setupCommands.volumes.run}>{setupCommands.volumes.label}</button>
      )}
      {may('developer') && volumes.some(({ spec }) => spec.backup !== undefined) && (
        <button onClick={() => settle(send([write(`back up ${name}`, backUp, () => 'done')]))}>
          Back up now
        </button>
      )}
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
        <Timeline {...subject} moments={history?.moments ?? []} />
        <Pending response={response} text="Listing copies and backups…" />
      </Panel>
    </>
  );
}
