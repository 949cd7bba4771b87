// The messages about the proxy of a node: what it must know, and what it reports through its agent.

import { z } from 'zod';
import { usageReportSchema } from '../../features/llm/schema.ts';
import { networkRowsSchema, nodeProxySchema } from '../../model/network/network-rows.ts';
import { deliveredSecretSchema, setVersionSchema } from './assigned-schema.ts';
import { agentReport } from './declare.ts';
import { demandSchema, trafficSchema } from './traffic.ts';

export const networkReports = [
  /** The listeners of the proxy are sent on each connection, and after a change. */
  agentReport({
    type: 'proxy',
    capability: 'level2',
    body: {
      proxy: nodeProxySchema,
      /** The build of the running proxy, for display. Null: it reports none. */
      build: z.string().max(64).nullish(),
    },
  }),
  /** Of several agents that share a proxy, only one reports its traffic. */
  agentReport({ type: 'traffic', capability: 'level2', body: { traffic: trafficSchema } }),
  /** The on-demand services that the proxy uses are sent on each connection, and after a change. */
  agentReport({ type: 'demand', capability: 'level2', body: { demand: demandSchema } }),
  /** The model usage of each key at this proxy. */
  agentReport({ type: 'model.usage', capability: 'level3', body: { report: usageReportSchema } }),
] as const;

export const networkOrders = [
  /** Only to agents with `level2`: what the proxy of the node needs to know. */
  z.strictObject({
    type: z.literal('network'),
    version: setVersionSchema,
    /** True: `rows` are all. False: they alter those that the agent has. */
    complete: z.boolean(),
    rows: networkRowsSchema,
  }),
  /** Also to these: all secrets that the proxy may open, by name. */
  z.strictObject({
    type: z.literal('network.secrets'),
    secrets: z.record(z.string(), deliveredSecretSchema),
  }),
  /** To agents with `level3`: like `tunnel`, for HTTP requests to the model gateway of their proxy. */
  z.strictObject({ type: z.literal('models.connect'), id: z.string().max(64) }),
] as const;
