// A service or job as a manifest, to read or to edit. Loaded on demand: leaving out defaults needs the manifest's schema.

import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { briefService } from '../../src/model/manifest/brief-service.ts';
import { singleManifest, withRoutesOfFile } from '../../src/model/manifest/single.ts';
import type { Job, Service } from '../../src/model/objects.ts';
import type { Line } from '../../src/views/model/cells.ts';
import { textOf } from '../../src/views/model/table.ts';
import { yamlLines } from '../../src/views/model/yaml-text.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { Editor } from '../shell/on-demand.ts';
import { Empty, Panel } from '../ui/parts.tsx';
import { Code } from '../ui/text.tsx';
import type { About } from './lists.tsx';

const manifestLines = (object: Service | Job): readonly Line[] =>
  yamlLines(
    withRoutesOfFile(singleManifest(object, briefService), object, store.world.objects.Route.values()),
  );

export function Manifest({ subject }: About): VNode {
  const object = store.world.objects[subject.kind === 'Job' ? 'Job' : 'Service'].get(subject.name);
  return <Panel title="orion.yaml">{object && <Code lines={manifestLines(object)} />}</Panel>;
}

/** The editor keeps the text that it started with, whatever the watch reports meanwhile. */
export function Apply(): VNode {
  const [service] = useParam('service');
  const [job] = useParam('job');
  const [kind, name] = job === '' ? (['Service', service] as const) : (['Job', job] as const);
  return useMemo(() => {
    if (name === '') return <Editor />;
    const object = store.world.objects[kind].get(name);
    if (object === undefined) return <Empty text={`There is no ${kind.toLowerCase()} ${name}.`} />;
    return <Editor key={kind + name} initial={`${manifestLines(object).map(textOf).join('\n')}\n`} />;
  }, [kind, name]);
}
