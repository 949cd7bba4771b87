// Compares the options that a user's file would give the new containers with those of the originals. Both pass through the importer,
// so an option that it learns later is compared, too.

import type { ComposeDraft } from '../compose/compose.ts';

/** differences.ts compares these in its own terms, or they describe no container. */
const comparedOtherwise =
  /^(?:aliases|credentials|healthcheck|labels|lan|network|pull|retry|runtime|shares|tmpfs|user)$/;
/** Podman reports the defaults of its configuration like given ones. */
const defaultsOfPodman = /^(?:capAdd|capDrop|securityOptions)$/;

/** Without the order of lists and keys, and the other ways to write a capability, a host or a limit. */
function canonical(value: unknown): string {
  if (typeof value !== 'object' || value === null)
    return (typeof value === 'string' ? value : JSON.stringify(value ?? false))
      .toLowerCase()
      .replace(/^cap_/, '')
      .replaceAll('=', ':');
  if ('soft' in value && 'hard' in value && value.soft === value.hard) return canonical(value.soft);
  const parts = Array.isArray(value)
    ? value
    : Object.entries(value).map(([key, one]) => `${key}:${canonical(one)}`);
  return [...new Set(parts.map(canonical))].toSorted().join() || 'false';
}

/** An engine reports its default ulimits like given ones. */
const hasAll = (actual: unknown, given: unknown): boolean =>
  Object.entries(given ?? {}).every(
    ([name, limit]) => canonical(new Map(Object.entries(actual ?? {})).get(name)) === canonical(limit),
  );

function optionsOf(service: ComposeDraft['services'][number]): Readonly<Record<string, unknown>> {
  const { limits } = (service.get('resources') ?? {}) as { readonly limits?: object };
  const devices = (service.get('devices') ?? []) as readonly (string | { readonly source: string })[];
  return {
    ...(service.get('container') as object | undefined),
    limits,
    devices: devices.map((one) => (typeof one === 'string' ? one : one.source)),
  };
}

/** `actual`: from the file that was written from the containers. Like D1 of differences.ts, it names no value. */
export function differingOptions(
  own: ComposeDraft,
  actual: ComposeDraft,
  isPodman: boolean,
): readonly string[] {
  return actual.services.flatMap((service) => {
    const other = own.services.find(({ name }) => name === service.name);
    if (other === undefined) return [];
    const [ours, theirs] = [optionsOf(service), optionsOf(other)];
    return Object.keys({ ...ours, ...theirs })
      .filter((key) => !comparedOtherwise.test(key) && !(isPodman && defaultsOfPodman.test(key)))
      .filter((key) => key !== 'ulimits' || !hasAll(ours[key], theirs[key]))
      .filter((key) => canonical(ours[key]) !== canonical(theirs[key]))
      .map((key) => `${service.name}: the option ${key} differs from the file`);
  });
}
