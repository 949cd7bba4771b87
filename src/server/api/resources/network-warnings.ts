// Warnings of an apply about shared networks.

import type { Manifest } from '../../../model/command.ts';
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
