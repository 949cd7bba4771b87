// Warnings of an apply about shared networks.

import type { Manifest } from '../../../model/command.ts';
import { isPortless } from '../../../model/network/client-source.ts';
import { memberOf, sees } from '../../../model/network/shared-networks.ts';
import { sharingIn } from '../../state/shared-networks.ts';
import type { View } from '../../state/view.ts';

/** `view` is the state after the apply. */
export const networkWarnings = (view: View, manifests: readonly Manifest[]): readonly string[] =>
  manifests
    .flatMap(({ services }) => services)
    .filter(({ spec }) => spec.networks !== undefined)
    .flatMap(({ name }) =>
      isWithoutNetworks(view, name)
        ? `service "${name}" runs as an earlier release started it, without its networks: run \`orion restart ${name}\`, and start or deploy it again`
        : lostNames(view, name),
    );

/**
 * Whether the stored revision is from a level that dropped `networks`. A follower may not have applied the entry yet, so a missing
 * service or field alone proves nothing.
 */
function isWithoutNetworks(view: View, name: string): boolean {
  const revision = view.revisionsOf(name).at(-1);
  return (
    revision !== undefined &&
    (revision.level ?? 0) < 4 &&
    view.services.get(name)?.spec.networks === undefined
  );
}

/** For the containers that the upgrade to level 6 has left on the network of their node, and whose files do not say so. */
export const nodeNetworkWarnings = (view: View, manifests: readonly Manifest[]): readonly string[] =>
  manifests
    .flatMap(({ services }) => services.flatMap(({ name }) => view.services.get(name) ?? []))
    .filter(({ status }) => status.formerDefaults?.hostNetwork)
    .flatMap(({ metadata: { name }, spec }) => {
      const hint = 'if it needs the network of its node, write "container: { network: host }"';
      if (spec.container?.network === 'host')
        return `service "${name}" has no ports, and gets a network of its own with its next change: ${hint}`;
      const hasLeft = isPortless(spec) && view.revisionsOf(name).at(-2)?.spec.container?.network === 'host';
      return hasLeft ? `service "${name}" has no ports, and now has a network of its own: ${hint}` : [];
    });

function lostNames(view: View, service: string): readonly string[] {
  const row = sharingIn(view)?.row;
  const member = row && memberOf(row, service);
  if (row === undefined || member === undefined) return [];
  const others = Object.values(row.members).filter(({ app }) => app !== member.app);
  const warnings = row.claims
    .filter((claim) => claim.service === service)
    .flatMap((claim) => {
      const { network, name } = claim;
      const first = row.claims.find((one) => one.network === network && one.name === name) ?? claim;
      if (memberOf(row, first.service)?.app !== member.app)
        return `on the network ${network}, other apps reach "${first.service}" under the name ${name}: they reach this app's service as ${service}`;
      const blind = others.find(
        (one) => one.isPrivileged && one.networks.includes(network) && !sees(row, one, claim),
      );
      return blind === undefined || claim.byDeveloper !== true
        ? []
        : `the privileged app "${blind.app}" ignores the names of "${service}" on the network ${network} until an admin starts or applies it`;
    });
  return [...new Set(warnings)];
}
