// Scale to zero: whether a service sleeps, and how that is described. Apart from the schemas, so that clients need not load those.

import type { ServiceSpec } from '../objects.ts';

/**
 * The reason of the Available condition, which stays true because a sleeping service still serves its
 * clients.
 */
export const sleepingReason = 'Sleeping';

/** The service runs only while it is used. */
export const isOnDemand = ({ scale, stopped }: ServiceSpec): boolean =>
  scale?.min === 0 && (scale.warm ?? 0) === 0 && stopped !== true;

export const isAsleep = (spec: ServiceSpec): boolean => spec.replicas === 0 && isOnDemand(spec);

/** `it sleeps until a request arrives` */
export function sleepText({ ports, scale }: ServiceSpec): string {
  const causes = [
    ...(ports.length > 0 ? ['a request arrives'] : []),
    ...(scale?.queue === undefined ? [] : [`the queue ${scale.queue} has a message`]),
  ];
  return `it sleeps until ${causes.join(' or ')}`;
}
