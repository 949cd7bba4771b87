// Separates the problems that need a user from those that end by themselves, or that a user has asked for.

import type { Service } from '../../model/objects.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import { lacksTarget } from '../../model/volumes/unsaved-data.ts';
import type { Tone } from '../model/cells.ts';
import type { Ref } from '../model/refs.ts';
import { stateIn } from '../model/service-state.ts';
import { objectOf, type World } from '../model/world.ts';
import { missingTarget } from './route-state.ts';

export function isExpected({ ref, tone }: { readonly ref: Ref; readonly tone: Tone }, world: World): boolean {
  if (tone === 'bad') return false;
  const object = objectOf(world, ref);
  switch (object?.kind) {
    case 'Service':
      return isInProgress(object, world);
    case 'Route': // Otherwise it is in maintenance, or its service is stopped or has a problem of its own.
      return missingTarget(object.spec, (name) => world.services.get(name)) === undefined;
    case 'Certificate':
      return object.status.conditions.findLast(({ status }) => status === 'False')?.reason === 'Pending';
    case 'Volume':
      return object.status.isCatchingUp === true && !lacksTarget(object);
    default:
      return false;
  }
}

/** A start or an update that fails gets another state. The wait for a missing or stopped dependency never ends. */
function isInProgress(service: Service, world: World): boolean {
  const { word } = stateIn(world, service);
  if (word !== 'waiting') return word === 'starting' || word === 'updating';
  return dependenciesOf(service.spec).every(({ name }) => {
    const awaited = world.services.get(name);
    return awaited !== undefined && awaited.spec.stopped !== true;
  });
}
