// `orion agent start`: runs the agent of one node in the foreground.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { shutdownSignal } from '../../../lib/shutdown-signal.ts';
import { parseCount, parseLabels, parseUrls } from '../../arguments.ts';
import { OrionCommand } from '../../orion-command.ts';
import { stopRequested } from './stop-request.ts';

export class AgentStartCommand extends OrionCommand {
  static override paths = [['agent', 'start']];
  static override usage = {
    category: 'This machine',
    description: 'Run the agent of one node.',
    details:
      'SIGTERM and SIGINT stop the agent; its services continue, and the next start finds them again. ' +
      'SIGUSR2 signals a machine shutdown, like `agent stop --services`. ' +
      'After 10 seconds without an agent, other nodes start its replicas. When it returns, its replicas stay unless their replacements already serve.',
    examples: [
      [
        'Start a worker node',
        '$0 agent start --peers http://10.0.0.1:6060,http://10.0.0.2:6060 --node-id pi-4 --data-dir /var/lib/orion/agent --insecure',
      ],
    ] as [string, string][],
  };

  peers = Option.String('--peers', {
    required: true,
    description: 'Comma-separated peer URLs; one is enough, the agent discovers the others',
  });
  nodeId = Option.String('--node-id', { required: true, description: 'Name of this node: a DNS label' });
  dataDir = Option.String('--data-dir', {
    required: true,
    description: 'Directory for its identity, assignments and logs',
  });
  labels = Option.Array('--label', [], { description: 'key=value, for placement; may be repeated' });
  address = Option.String('--address', {
    description:
      'Address of the services on this node (default: the address that the agent uses towards its peers)',
  });
  insecure = Option.Boolean('--insecure', false, {
    description: 'Connect to peers on other machines in plain text, without credentials',
  });
  acceptCluster = Option.String('--accept-cluster', {
    description: 'Id of a restored cluster that this agent may join',
  });
  runAs = Option.String('--run-as', {
    description: "User of services, builds, hooks and checks; needs root (default: the agent's user)",
  });
  proxyAs = Option.String('--proxy-as', {
    description:
      "User of the proxy; needs root (default: orion-proxy with --run-as if it exists, else the agent's user)",
  });
  httpPort = Option.String('--http-port', {
    description: 'Port of routes without TLS (default: 80, or 8080 without permission to bind it)',
  });
  httpsPort = Option.String('--https-port', {
    description: 'Port of routes with TLS (default: 443, or 8443 without permission to bind it)',
  });
  dnsPort = Option.String('--dns-port', {
    env: 'ORION_DNS_PORT',
    description: 'Port of the DNS server (default: ORION_DNS_PORT or 10053)',
  });

  protected override async run(): Promise<void> {
    const options = {
      peers: parseUrls(this.peers, '--peers'),
      nodeId: this.nodeId,
      dataDir: this.dataDir,
      labels: parseLabels(this.labels),
      insecure: this.insecure,
      ...(this.address === undefined ? {} : { address: this.address }),
      ...(this.acceptCluster === undefined ? {} : { acceptCluster: this.acceptCluster }),
      ...(this.runAs === undefined ? {} : { runAs: this.runAs }),
      ...(this.proxyAs === undefined ? {} : { proxyAs: this.proxyAs }),
      proxyPorts: {
        ...portOf('http', this.httpPort),
        ...portOf('https', this.httpsPort),
        ...portOf('dns', this.dnsPort),
      },
    };
    const { createLogger } = await import('../../../platform/logging/log.ts');
    const stop = stopRequested(shutdownSignal);
    const log = createLogger('agent', { self: this.nodeId });
    const agent = await this.context.programs.startAgent({ ...options, log });
    const { services, isShutdown } = await stop;
    if (isShutdown === true) return agent.shutDown();
    await (services ? agent.stopAll() : agent.stop());
  }
}

function portOf(name: 'http' | 'https' | 'dns', text: string | undefined): Readonly<Record<string, number>> {
  if (text === undefined) return {};
  const port = parseCount(text, `--${name}-port`, 1);
  if (port > 65_535) throw new OrionError('USAGE', `--${name}-port: ${text} is above 65535`);
  return { [name]: port };
}
