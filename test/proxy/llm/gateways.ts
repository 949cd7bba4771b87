// The gateways of two machines, with model servers whose responses the test writes.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import type { RouteSpec } from '../../../src/model/network/route-schema.ts';
import { until } from '../../e2e/until.ts';
import { serviceRow } from '../lab.ts';
import { twoMachines } from '../two-machines.ts';

export interface Received {
  readonly request: IncomingMessage;
  readonly body: string;
  readonly response: ServerResponse;
}

/** Without `respond`, requests stay open. */
export async function modelServer(respond?: (received: Received) => void) {
  const received: Received[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.once('end', () => {
      received.push({ request, body, response });
      respond?.({ request, body, response });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return {
    port: (server.address() as AddressInfo).port,
    received,
    nth: (index: number): Promise<Received> => until(`request ${index} arrives`, () => received[index]),
  };
}

export type Place = 'near' | 'far';

type Model = Partial<NetworkRowOf['model']> &
  Pick<NetworkRowOf['service'], 'onDemand'> & {
    readonly on?: Partial<Record<Place, { readonly port: number }>>;
  };

export async function gateways(
  first: Readonly<Record<string, Model>>,
  route: Partial<RouteSpec> = {},
  keys?: NetworkRowOf['keys'],
) {
  const machines = await twoMachines({});
  const { near, far, relay } = machines;
  const set = async (models: Readonly<Record<string, Model>>): Promise<void> => {
    const rows: Record<string, NetworkRowOf[keyof NetworkRowOf]> = {
      'route/ai': { path: '/', tls: 'off', models: '*', public: true, ...route },
      'node/near': { address: '127.0.0.1', port: near.listening.port ?? 0 },
      'node/far': relay,
      ...(keys && { 'keys/all': keys }),
    };
    const all = Object.entries(models).flatMap(([service, { on = {}, onDemand, ...model }]) => {
      const row = serviceRow(
        { port: machines.port },
        Object.entries(on).map(([node, { port }]) => ({ node, port })),
      );
      rows[`model/${service}`] = { names: [service], wakeSeconds: 300, created: 1, ...model };
      rows[`service/${service}`] = { ...row, ...(onDemand && { onDemand }) };
      return row.replicas.map((one) =>
        Object.assign(one, { id: `${service}-${one.node}`, service, isReady: true }),
      );
    });
    for (const machine of [far, near]) {
      machine.tell({ type: 'replicas', replicas: all.filter(({ node }) => node === machine.node) });
      machine.setRows(rows);
      await machine.settle();
    }
  };
  await set(first);
  const urlOf = (path: string, place: Place = 'near'): string =>
    `http://127.0.0.1:${machines[place].listening.routePorts?.http}${path}`;
  const post = (body: object, init: RequestInit = {}, place: Place = 'near'): Promise<Response> =>
    fetch(urlOf('/v1/chat/completions', place), { method: 'POST', body: JSON.stringify(body), ...init });
  /** The services that `near` reports as used, with their open requests. */
  const used = async (): Promise<Readonly<Record<string, number>> | undefined> => {
    await near.settle();
    return near.heard.findLast((message) => message.type === 'demand')?.demand.used;
  };
  return { ...machines, set, urlOf, post, used };
}
