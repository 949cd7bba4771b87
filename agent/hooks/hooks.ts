// Runs service hooks on this node: `beforeStart` for local replicas, the others at the leader's request.
//
// K1. A requested run starts at most once, because it is recorded first. Its result is sent again whenever the leader asks.
// K2. Hooks run independently of each other and of the agent, each with a timeout.
// K3. Hooks are killed when the agent stops.

import { messageOf } from '../../src/lib/errors.ts';
import type { HookAction, HookEnd, HookName } from '../../src/model/services/hooks.ts';
import type { AgentDown, AgentUp, Assigned } from '../../src/protocol/agent/agent.ts';
import { whileWanted } from '../deadline.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { Place } from '../replicas/supervisor.ts';
import { assignmentVariable } from '../runtimes/process/process-table.ts';
import { environmentOf, secretNamesOf } from '../runtimes/process/process.ts';
import { invocationAs } from '../users/unprivileged.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';
import { type Ended, runActions } from './actions.ts';
import { runCommand } from './command.ts';
import { HookMemory } from './hook-memory.ts';
import { endLeft, hookVariable } from './left-programs.ts';
import { sendRequest, subjectOf } from './request.ts';

type RunMessage = Extract<AgentDown, { type: 'hook.run' }>;
type EndMessage = Extract<AgentUp, { type: 'hook.end' }>;

interface HooksOptions extends ModuleHost {
  readonly pausing: Pausing;
}

/** Passed to a hook in addition to its replica's environment. */
interface Occasion {
  readonly hook: HookName;
  readonly revision: number;
  readonly reason?: string | undefined;
}

/** Results of `beforeStart` queued for a leader. Further ones appear only in the replica's log. */
const waitingMax = 100;

export class Hooks implements Lifecycle {
  readonly #options: HooksOptions;
  readonly #memory: HookMemory;
  /** Kills the running hooks when the agent stops (K3). */
  readonly #closing = new AbortController();
  #waiting: EndMessage[] = [];

  constructor(options: HooksOptions) {
    this.#options = options;
    this.#memory = new HookMemory(options.directory, options.log);
    endLeft(options.agentId, `${hookVariable}=`);
    options.on('hook.run', (message) => this.#onRun(message));
  }

  /** Returns why the replica must not start, with the hook's last output, or undefined if it may. */
  async beforeStart(place: Place, isWanted: () => boolean): Promise<string | undefined> {
    const { assigned } = place;
    const actions = assigned.hooks?.beforeStart;
    if (actions === undefined) return undefined;
    const occasion = { hook: 'beforeStart', revision: assigned.revision } as const;
    const end = await whileWanted(isWanted, async (unwanted) => {
      const ended = await this.#run(place, occasion, actions, unwanted);
      if (!unwanted.aborted) this.#reportStart(assigned, ended);
      return ended;
    });
    if (end.hasPassed) return undefined;
    return `beforeStart failed: ${end.words}${end.output === '' ? '' : `; it wrote last:\n${end.output}`}`;
  }

  /** Starts a run unless it is recorded, and sends its result (K1). */
  #onRun({ service, assignmentId, run }: RunMessage): void {
    const { id, hook, revision, reason, actions, isUnknown } = run;
    const send = (end: HookEnd): void =>
      void this.#options.send({ type: 'hook.end', service, assignmentId, run: id, end });
    if (this.#memory.has(id)) {
      const end = this.#memory.endOf(id);
      if (end !== undefined) send(end);
      return;
    }
    const place = isUnknown === true ? undefined : this.#options.supervisor().placeOf(assignmentId);
    if (place === undefined) return send({ kind: 'notStarted' });
    try {
      this.#memory.begin(id);
    } catch (error) {
      const words = `it was not started, because the agent cannot note it: ${messageOf(error)}`;
      return send({ kind: 'ended', hasPassed: false, words, output: '', seconds: 0 });
    }
    void this.#run(place, { hook, revision, reason }, actions).then((end) => {
      if (this.#closing.signal.aborted) return; // The next agent reports the run as interrupted.
      this.#memory.end(id, end);
      send(end);
    });
  }

  /** Sends the queued results. */
  onWelcome(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const message of waiting) this.#options.send(message);
  }

  close(): void {
    this.#closing.abort();
  }

  #reportStart({ service, assignmentId }: Assigned, end: HookEnd): void {
    const message = { type: 'hook.end', service, assignmentId, end } as const;
    if (!this.#options.send(message) && this.#waiting.length < waitingMax) this.#waiting.push(message);
  }

  async #run(
    { assigned, ports }: Place,
    occasion: Occasion,
    actions: readonly HookAction[],
    unwanted?: AbortSignal,
  ): Promise<Ended> {
    const { lookup, logs, fraction, secrets, pausing } = this.#options;
    const { assignmentId, workload } = assigned;
    const variables = this.#variablesOf({ assigned, ports }, occasion);
    // A removed replica has no log.
    const hasLog = (): boolean => logs.get(assignmentId) !== undefined;
    const note = (text: string): void =>
      void (hasLog() && logs.note(assignmentId, `${occasion.hook} ${text}`));
    note('begins');
    const signal = this.#closing.signal;
    const end = await runActions(actions, {
      nameOf: ({ command: [program = ''] = [], http }) => (http === undefined ? program : subjectOf(http)),
      run: ({ command, http }, limit) => {
        if (http !== undefined) {
          const facts = factsOf(assigned, this.#options.nodeId, occasion);
          return sendRequest(http, { variables, facts, lookup }, limit);
        }
        const logFile = hasLog() ? logs.pathOf(assignmentId) : '/dev/null';
        const runtime = this.#options.runtimes[workload.runtime];
        const runHook = runtime.runHook?.bind(runtime);
        if (runHook !== undefined) {
          const hook = { assigned, ports, argv: command ?? [], variables: variablesFor(occasion), logFile };
          return pausing.admit(assigned, (onStarted) => runHook({ ...hook, onStarted }, limit));
        }
        const opening = secrets.prefix(assigned, occasion.hook === 'beforeStart' ? 'start' : 'again');
        const { prefix, ...surroundings } = invocationAs(this.#options.machine.userOf(assigned), {
          cwd: workload.path,
          environment: variables,
          secretNames: secretNamesOf(workload),
        });
        const argv = [...opening, ...prefix, ...(command ?? [])];
        return pausing.admit(assigned, (onStarted) => {
          const answer = runCommand(argv, { ...surroundings, logFile }, limit);
          onStarted();
          return answer;
        });
      },
      signal: unwanted === undefined ? signal : AbortSignal.any([signal, unwanted]),
      fraction,
    });
    note(`${end.hasPassed ? 'passed' : 'failed'} after ${end.seconds} s: ${end.words}`);
    return this.#options.masking.hookEnd(end, assigned);
  }

  #variablesOf({ assigned, ports }: Place, occasion: Occasion): Record<string, string> {
    const { agentId, nodeId, machine } = this.#options;
    const known = assigned.workload.ports.filter(({ name }) => ports[name] !== undefined); // It may have none yet.
    const asked = { ...assigned, workload: { ...assigned.workload, ports: known } };
    const { [assignmentVariable]: _assignment, ...environment } = environmentOf({
      assigned: asked,
      ports,
      agentId,
      nodeId,
      machine,
    });
    return { ...environment, ...variablesFor(occasion) };
  }
}

/** In addition to the replica's variables. */
const variablesFor = ({ hook, revision, reason }: Occasion): Record<string, string> => ({
  [hookVariable]: hook,
  ORION_REVISION: String(revision),
  ...(reason !== undefined && { ORION_REASON: reason }),
});

/** The default request body. Chat services display `text`. */
function factsOf(
  { service, index }: Assigned,
  node: string,
  { hook, revision, reason }: Occasion,
): Readonly<Record<string, unknown>> {
  const texts: Readonly<Record<HookName, string>> = {
    beforeStart: `${service}: replica ${index} starts on ${node}`,
    afterDeploy: `${service}: revision ${revision} is deployed`,
    onFailure: `${service}: the rollout of revision ${revision} failed: ${reason}`,
  };
  return {
    text: texts[hook],
    hook,
    service,
    revision,
    replica: index,
    node,
    ...(reason !== undefined && { reason }),
  };
}
