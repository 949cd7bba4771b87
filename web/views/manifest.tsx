// A service as a manifest, to read or to edit. Loaded on demand: leaving out defaults needs the manifest's schema.

import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { briefService, inOrder } from '../../src/model/manifest/brief-service.ts';
import { askedIn, documentOf, togetherFor } from '../../src/model/manifest/manifest.ts';
import type { Service } from '../../src/model/objects.ts';
import type { Line } from '../../src/views/model/cells.ts';
import { textOf } from '../../src/views/model/table.ts';
import { yamlLines } from '../../src/views/model/yaml-text.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { Editor } from '../shell/on-demand.ts';
import { Empty, Panel } from '../ui/parts.tsx';
import { Code } from '../ui/text.tsx';
import type { About } from './lists.tsx';

function manifestLines({ metadata: { name, labels, owner = name }, spec }: Service): readonly Line[] {
  const services = [briefService(inOrder({ name, labels, ...askedIn(spec) }))];
  return yamlLines({
    ...documentOf({ owner, services: [] }),
    spec: { ...togetherFor([{ spec }]), services },
  });
}

export function Manifest({ subject }: About): VNode {
  const service = store.world.services.get(subject.name);
  return <Panel title="orion.yaml">{service && <Code lines={manifestLines(service)} />}</Panel>;
}

/** The editor keeps the text that it started with, whatever the watch reports meanwhile. */
export function Apply(): VNode {
  const [name] = useParam('service');
  return useMemo(() => {
    if (name === '') return <Editor />;
    const service = store.world.services.get(name);
    if (service === undefined) return <Empty text={`There is no service ${name}.`} />;
    return <Editor key={name} initial={`${manifestLines(service).map(textOf).join('\n')}\n`} />;
  }, [name]);
}
