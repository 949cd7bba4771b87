// Connects the network of this node to the session.

import type { AgentModule } from '../module.ts';
import type { Otel } from '../otel/otel.ts';
import { Network, type NetworkOptions } from './network.ts';
import { chooseProxyPorts, type ProxyPorts } from './ports.ts';

type Needs = Pick<NetworkOptions, 'onAccessLog' | 'onCertificateNeeded' | 'onMembers'> & {
  readonly otel: Otel;
  /** The ports that the operator has chosen. */
  readonly proxyPorts: Partial<ProxyPorts>;
};

export const networkModule: AgentModule<Needs, Network> = (host, { proxyPorts, ...needs }) => {
  const { on, session, supervisor, directory, log } = host;
  const network = new Network({
    ...host,
    ...needs,
    ports: chooseProxyPorts(proxyPorts, directory, log),
    replicas: () => supervisor().serving,
    onLeaderOverdue: () => session.findNewLeader(),
  });
  on(['network', 'network.secrets'], (message) => network.onMessage(message));
  return network;
};
