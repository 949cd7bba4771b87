// Refuses a preview that would use the secret of another owner as a generated one, or take requests from its hosts.
// apply-ownership.ts has the rules that apply to every deployment.

import type { ApplyResult, Manifest } from '../../model/command.ts';
import { coversHost } from '../../model/network/route-names.ts';
import { refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';

export function refusedPreview(
  overlay: Overlay,
  owner: string,
  manifests: readonly Manifest[],
): ApplyResult | undefined {
  const serving = (host = '') =>
    overlay.routes().filter(({ spec }) => spec.host !== undefined && coversHost(spec.host, host));
  const foreign = manifests
    .flatMap(({ routes = [], sections: { secrets = [] } = {} }) => [
      ...secrets.map(({ name }) => overlay.get('secret', name)),
      ...routes.flatMap(({ spec }) => serving(spec.host)),
    ])
    .find((one) => one !== undefined && one.metadata.owner !== owner);
  if (foreign === undefined) return undefined;
  const { kind, metadata } = foreign;
  return refused('CONFLICT', ['preview-conflict', kind, metadata.name]);
}
