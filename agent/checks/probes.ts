// Creates the probe for a manifest's check and one replica.

import { isPortless, withFormerNetwork } from '../../src/model/network/client-source.ts';
import type { Check } from '../../src/model/services/health.ts';
import { bridgedAddressOf } from '../../src/platform/net/interfaces.ts';
import { anonymousHeader } from '../../src/platform/net/proxy-protocol.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { hasOwnNetwork } from '../runtimes/containers/container-network.ts';
import type { BesideEnd, Runtime } from '../runtimes/runtime.ts';
import { answered, httpProbe, type HttpTarget, tcpProbe } from './loopback-probes.ts';
import { isOllamaWithout } from './ollama.ts';
import type { Probe } from './probe.ts';

/** A replica whose process runs. */
export interface Running {
  readonly assigned: Assigned;
  readonly ports: Readonly<Record<string, number>>;
  readonly runtime: Runtime;
  readonly process: { readonly pid: number };
}

/** Probes the first port. Undefined without ports. */
export function portProbeOf({ assigned, ports }: Running): Probe | undefined {
  return portProbe(assigned.workload.ports[0]?.name ?? '', { assigned, ports });
}

/**
 * llama.cpp listens while it loads its model, and responds with 503. Ollama lacks this path, and needs one of the models that
 * `namesOf` returns. Undefined for other programs.
 */
export function modelProbeOf(running: Running, namesOf: () => readonly string[]): Probe | undefined {
  const { service, workload } = running.assigned;
  const port = running.ports[workload.ports[0]?.name ?? ''];
  if (workload.servesModel !== true || port === undefined) return undefined;
  const target = { port, path: '/health', headers: {}, preface: prefaceOf(port, running) };
  return httpProbe(target, async (status, get) => {
    const names = namesOf();
    const isMissing = status === 404 && (await isOllamaWithout(names, get).catch(() => false));
    if (!isMissing) return answered(status, 500);
    const words = `lacks the model ${names[0]}`;
    const diagnosis = `Ollama ${words}: run \`orion exec ${service} -- ollama pull ${names[0]}\`, or correct model.names`;
    return { passed: false, words, diagnosis };
  });
}

function portProbe(
  name: string,
  { assigned, ports }: Pick<Running, 'assigned' | 'ports'>,
): Probe | undefined {
  const port = ports[name];
  const { workload } = assigned;
  if (port === undefined) return undefined;
  const isForwarded = workload.runtime === 'container' && hasOwnNetwork(workload);
  const probe = tcpProbe(port, isForwarded, prefaceOf(port, { assigned, ports }));
  // The user knows the port in the container, not the one to which the engine maps it.
  const target = workload.ports.find((one) => one.name === name)?.target;
  return target === undefined ? probe : { ...probe, subject: `port ${target}` };
}

/**
 * Undefined if the process cannot be probed this way: it started before the check was added, and does not record its messages.
 */
export function probeOf(check: Check, running: Running): Probe | undefined {
  const { assigned, ports } = running;
  if (check.command !== undefined) return commandProbe(check.command, running, check.failures === 1);
  if (check.message !== undefined) return messageProbe(check.message, running);
  if (check.tcp !== undefined) return portProbe(check.tcp, running);
  const { http: path, port: asked = assigned.workload.ports[0]?.name ?? '', headers = {} } = check;
  if (path !== undefined && typeof asked === 'number' && isPortless(withFormerNetwork(assigned.workload)))
    return undeclaredProbe({ port: asked, path, headers }, running);
  const port = typeof asked === 'number' ? portOnNode(asked, running) : ports[asked];
  return path === undefined || port === undefined
    ? undefined
    : httpProbe({ port, path, headers, preface: prefaceOf(port, running) });
}

/** The engine forwards no port of a container that declares none, so this goes to its address. */
function undeclaredProbe(target: HttpTarget, { process }: Running): Probe {
  const address = bridgedAddressOf(process.pid);
  if (address !== undefined) return httpProbe({ ...target, address });
  const diagnosis = `its node has no route to the container: add { name: check, target: ${target.port} } to ports, and give the check "port: check"`;
  return {
    subject: `port ${target.port}`,
    ask: (settle) => {
      const timer = setImmediate(() => settle({ passed: false, words: 'could not connect', diagnosis }));
      return () => clearImmediate(timer);
    },
  };
}

/** The header with which the agent's own connections to `port` must begin, if any. */
export const prefaceOf = (
  port: number,
  { assigned, ports }: Pick<Running, 'assigned' | 'ports'>,
): string | undefined =>
  assigned.workload.ports.some(({ name, proxyProtocol }) => proxyProtocol && ports[name] === port)
    ? anonymousHeader
    : undefined;

/** In an app, a number means the port of the container. */
function portOnNode(port: number, { assigned: { workload }, ports }: Running): number | undefined {
  const declared = workload.ports.find(({ target }) => target === port);
  return workload.app === undefined || declared === undefined ? port : ports[declared.name];
}

/** The output of a passing command is not read, unless its first failure must be reported (`isFirstReported`). */
function commandProbe(
  argv: readonly string[],
  { assigned, ports, runtime }: Running,
  isFirstReported: boolean,
): Probe {
  const beside = { assigned, ports, argv };
  const quiet = runtime.repeatBeside(beside);
  let withOutput = true;
  return {
    subject: `the command ${argv[0]}`,
    ask: (settle) => {
      const onEnd = ({ hasSucceeded, words, output, isInconclusive }: BesideEnd): void => {
        withOutput = isFirstReported || !hasSucceeded;
        settle({ passed: hasSucceeded, words, isInconclusive, ...(output !== '' && { detail: output }) });
      };
      if (withOutput) return runtime.runBeside(beside, onEnd);
      let isOpen = true;
      quiet.run((end) => {
        isOpen = false;
        onEnd(end);
      });
      return () => isOpen && quiet.end();
    },
    close: () => quiet.end(),
  };
}

function messageProbe(text: string, { assigned, runtime }: Running): Probe | undefined {
  if (runtime.sentBy(assigned) === undefined) return undefined;
  return {
    subject: 'the program',
    ask: (settle) => {
      const passed = runtime.sentBy(assigned)?.includes(text) === true;
      const turn = setImmediate(settle, { passed, words: `has not passed "${text}" to process.send` });
      return () => clearImmediate(turn);
    },
  };
}
