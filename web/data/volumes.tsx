// Volumes in plain words: where they are, and how old their copies and backups are.

import type { VNode } from 'preact';
import type { Volume } from '../../src/model/objects.ts';
import { currentMirrorOf } from '../../src/model/volumes/mirrors.ts';
import { volumePlaceOf } from '../../src/views/explain/volume-place.ts';
import { activityText } from '../../src/views/explain/volume-text.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { store } from '../live/store.ts';
import { Ago, Badge, Link } from '../ui/text.tsx';

export const volumesNamed = (names: readonly string[]): readonly Volume[] =>
  names.flatMap((name) => store.world.objects.Volume.get(name) ?? []);

export const VolumeList = ({ volumes }: { readonly volumes: readonly Volume[] }): VNode => (
  <ul class="list items">
    {volumes.map((volume) => (
      <Row key={volume.metadata.name} volume={volume} />
    ))}
  </ul>
);

function Row({ volume }: { readonly volume: Volume }): VNode {
  const { copies, backup, outage, operation, tasks = [] } = volume.status;
  const mirror = currentMirrorOf(volume);
  return (
    <li data-row>
      <div>
        <Link to={refOf(volume)} />
        <p class="dim small">
          {volumePlaceOf(volume).text}
          {mirror && ` · mirrored on ${mirror}`}
          {copies?.map((copy) => [` · copied to ${copy.node} `, <Ago at={copy.time} />])}
          {copies?.length === 0 && ' · no copy'}
        </p>
      </div>
      {(operation !== undefined || tasks.length > 0) && <Badge text={activityText(volume)} tone="accent" />}
      {outage !== undefined && <Badge text="unavailable" tone="bad" />}
      <span class="dim small">
        {backup === undefined ? 'No backup' : ['Backed up ', <Ago at={backup.time} />]}
      </span>
    </li>
  );
}
