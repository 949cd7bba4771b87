// The messages about the proxy of a node: what it must know, and what it reports through its agent.

import { z } from 'zod';
import { usageReportSchema } from '../../features/llm/schema.ts';
import { networkRowsSchema, nodeProxySchema } from '../../model/network/network-rows.ts';
import { engineNetworksSchema } from '../../model/network/shared-network-schema.ts';
import { deliveredSecretSchema, setVersionSchema } from './assigned-schema.ts';
import { agentMessage } from './declare.ts';
import { demandSchema, trafficSchema } from './traffic.ts';

export const networkReports = [
  /** The listeners of the proxy are sent on each connection, and after a change. */
  agentMessage({
    type: 'proxy',
    body: {
      proxy: nodeProxySchema,
      /** The build of the running proxy, for display. Null: it reports none. */
      build: z.string().max(64).nullish(),
      engineNetworks: engineNetworksSchema,
    },
  }),
  /** Of several agents that share a proxy, only one reports its traffic. */
  agentMessage({ type: 'traffic', body: { traffic: trafficSchema } }),
  /** The on-demand services that the proxy uses are sent on each connection, and after a change. */
  agentMessage({ type: 'demand', body: { demand: demandSchema } }),
  /** The model usage of each key at this proxy. */
  agentMessage({ type: 'model.usage', body: { report: usageReportSchema } }),
] as const;

export const networkOrders = [
  /** It has what the proxy of the node needs to know. */
  agentMessage({
    type: 'network',
    body: {
      version: setVersionSchema,
      /** True: `rows` are all. False: they alter those that the agent has. */
      complete: z.boolean(),
      rows: networkRowsSchema,
    },
  }),
  /** It has all secrets that the proxy may open, by name. */
  agentMessage({
    type: 'network.secrets',
    body: { secrets: z.record(z.string(), deliveredSecretSchema) },
  }),
  /** It works like `tunnel`, for HTTP requests to the model gateway of their proxy. */
  agentMessage({ type: 'models.connect', body: { id: z.string().max(64) } }),
] as const;
