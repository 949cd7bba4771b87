// Gives an adopted service the files of its container's layer (src/model/services/layer.ts). Later starts keep them.

import { limits } from '../../../lib/limits.ts';
import { isLayerPath, layerPathOf } from '../../../model/services/layer.ts';
import type { App, Member } from './app.ts';
import { type File, storedFile } from './host-paths.ts';

/** `layer`: its text. Call it after the mounts have been set. */
export function addLayer({ title, draft }: Member, app: App, layer: string | undefined): void {
  const titleOf = (part: number): string => `${title} layer ${part}`;
  const stored = (text: string): readonly File[] =>
    Array.from({ length: Math.ceil(text.length / limits.secretBytesMax) }, (_, part) => {
      const data = text.slice(part * limits.secretBytesMax, (part + 1) * limits.secretBytesMax);
      return storedFile(app, { title: titleOf(part), path: layerPathOf(part), data, isSecret: true });
    });
  const kept = (): readonly File[] =>
    (app.storage.serviceNamed(draft.name)?.filePaths ?? []).filter(isLayerPath).map((_, part) => {
      const [name, path] = [app.valueNames.of(titleOf(part)), layerPathOf(part)];
      return app.cluster?.settings.has(name) === true ? { setting: name, path } : { secret: name, path };
    });
  const files = layer === undefined ? kept() : stored(layer);
  if (files.length > 0) draft.set('files', [...((draft.get('files') ?? []) as readonly File[]), ...files]);
}
