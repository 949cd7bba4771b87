// The last step of protecting an app without its file: its volumes fail over by themselves. It restarts nothing.

import { type AppMembers, appNamed, volumesOfApp } from '../../model/apps.ts';
import type { ApplyResult, ObjectChange } from '../../model/command.ts';
import { imageSettingsOf } from '../../model/services/image-volumes.ts';
import { impliedFailoverLabel, protectLabel } from '../../model/volumes/conversion.ts';
import { automaticFailover, lacksFailoverSetting } from '../../model/volumes/policy.ts';
import type { VolumeSettings } from '../../model/volumes/spec-schema.ts';
import type { Overlay } from './overlay.ts';
import { same } from './same.ts';

const withFailover = <Settings extends VolumeSettings>(settings: Settings): Settings =>
  lacksFailoverSetting(settings) ? { ...settings, failover: automaticFailover } : settings;

/** Skips an app that has been deleted. */
export function protectApps(overlay: Overlay, names: readonly string[]): void {
  for (const name of names) {
    const app = appNamed(name, [...overlay.services(), ...overlay.jobs()]);
    if (app !== undefined) protectApp(overlay, app);
  }
}

export function protectApp(overlay: Overlay, app: AppMembers): ApplyResult {
  const changes: ObjectChange[] = [];
  for (const name of volumesOfApp(app)) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.owner !== app.name || !lacksFailoverSetting(volume.spec)) continue;
    overlay.put('volume', { ...volume, spec: withFailover(volume.spec) });
    changes.push({ kind: 'Volume', name, action: 'updated' });
  }
  const isImplied =
    changes.length > 0 ||
    app.services.flatMap(({ spec }) => imageSettingsOf(spec) ?? []).some(lacksFailoverSetting);
  const labels = {
    [protectLabel]: 'true',
    ...(isImplied && { [impliedFailoverLabel]: 'true' }),
  };
  // The next import of its Compose file recognises the protection by these marks.
  for (const service of app.services.filter(({ spec }) => spec.app !== undefined)) {
    const { metadata, spec } = service;
    const ofImages = imageSettingsOf(spec);
    const marked = {
      ...service,
      metadata: { ...metadata, labels: { ...metadata.labels, ...labels } },
      spec: ofImages === undefined ? spec : { ...spec, imageVolumes: withFailover(ofImages) },
    };
    if (same(marked, service)) continue;
    overlay.put('service', marked);
    changes.push({ kind: 'Service', name: metadata.name, action: 'updated' });
  }
  return { kind: 'applied', changes };
}
