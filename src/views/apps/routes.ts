// The routes that lead to the services of an app.

import { placeOfRoute } from '../../model/network/route-names.ts';
import { type Ref, refOf } from '../model/refs.ts';
import type { AppSubject } from './subject.ts';

interface AppRoutes {
  readonly routes: readonly { readonly ref: Ref; readonly place: string; readonly service: string }[];
  /** A service has a port to which a route could lead. */
  readonly isRoutable: boolean;
}

export const routesOf = ({ app, world }: AppSubject): AppRoutes => ({
  routes: [...world.objects.Route.values()].flatMap((route) => {
    const service = app.services.find(({ metadata }) => metadata.name === route.spec.service)?.metadata.name;
    return service === undefined ? [] : { ref: refOf(route), place: placeOfRoute(route.spec), service };
  }),
  isRoutable: app.services.some(({ spec }) => spec.ports.length > 0),
});
