// `orion adopt`: takes over the Compose projects and containers of this machine, one after the other.
//
// D1. The journal has a project before its originals change, and until it runs again, in orion or under Compose.
// D2. The originals run again only once the app has stopped, and unasked only if no client can have reached it.
// D3. The command never ends without naming a project that it has stopped.
// D4. A conversion that cannot continue, and has left no app, is undone by the next command.
// D5. Every check of a start is made for the plan, and again just before the project stops (rehearsal.ts).

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { validName } from '../../../importing/compose/translate/names.ts';
import { editsOf } from '../../../importing/draft.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';
import { printable } from '../../../views/text.ts';
import { agrees, confirm } from '../../confirm.ts';
import { exitFailed, exitInterrupted, exitOk } from '../../exit.ts';
import { isTerminal } from '../../is-terminal.ts';
import { ImportingCommand } from '../services/importing-command.ts';
import { restoreOriginals } from '../services/protect/paths.ts';
import { ComposeStart, Detached, readCluster, type Terminal } from '../services/start-compose.ts';
import { ownerOf, programsIn } from '../services/start-owner.ts';
import { deleteRoutes, protectServed, reloadProxies, routesInLabels, storeEntry } from './access/apply.ts';
import { arrange, type Arrangement } from './access/arrangement.ts';
import { directoriesBelow, isFrom, projectIn } from './candidates.ts';
import { commonChanges } from './changes.ts';
import { readProjects } from './host/projects.ts';
import { saveFile } from './host/written-file.ts';
import { type Begun, Journal, presentIn } from './journal.ts';
import { imagesOn, readMachine } from './machine.ts';
import { stopAndWait, watchForClients } from './new-app.ts';
import { arePresent, awaitNames, commandsToRestore, restore, retire } from './originals.ts';
import { type Machine, type Plan, planAdoption, type Step } from './plan.ts';
import { pushLocalImages } from './preparation.ts';
import { refusalsOf, type Rehearsal } from './rehearsal.ts';
import { isInCluster, sharedNetworksOf, staysOn, type Subject } from './relations.ts';
import { assumedCluster, type Setting } from './subjects.ts';
import { planViews } from './table.ts';
import { despiteHangup, exclusively } from './undisturbed.ts';

/** How the start of an app has ended. `refused`: before anything was sent to the cluster. `detached`: by Ctrl-C. */
type End = 'ready' | 'refused' | 'unready' | 'error' | 'detached';

type Result = 'adopted' | 'returned' | 'unfinished';

const titles = {
  adopted: 'adopted',
  returned: 'not adopted, and as before',
  unfinished: 'unfinished, and MAY NOT BE RUNNING',
  untouched: 'not begun',
};

/** How long the containers of an app may take to stop. */
const stopMs = 120_000;

const left = (one: Subject, reason: string): Subject => ({ ...one, obstacles: [reason] });

export class AdoptCommand extends ImportingCommand {
  static override paths = [['adopt']];
  static override usage = {
    category: 'Apps',
    description: 'Take over the Compose projects and containers of this machine, with their data.',
    details:
      'It plans what the engine runs, or the projects below each DIR, and asks. It then stops one project after the other, and starts it as `orion start` does. Once the app works, its containers take the names of the originals, whose volumes stay. After an interruption, the same command continues.',
    examples: [
      ['Show the plan; this needs no cluster', '$0 adopt --dry-run'],
      ['Take over all but one project', '$0 adopt --skip pihole'],
    ] as [string, string][],
  };

  directories = Option.Rest({ name: 'DIR' });
  dryRun = Option.Boolean('--dry-run', false, { description: 'Show the plan, and change nothing' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask before the conversion' });
  skip = Option.Array('--skip', [], { description: 'Project to leave as it is; may be repeated' });
  override wait: boolean | undefined = true;
  override cluster = undefined;
  readonly #engine = new Engine(() => engineSocket(this.context.env));

  get #journal(): Journal {
    return new Journal(this.context.env);
  }

  protected override run(): Promise<void> {
    this.timeoutMs();
    return this.dryRun ? this.#adopt() : exclusively(() => this.#adopt());
  }

  async #adopt(): Promise<void> {
    const directories = directoriesBelow(this.directories);
    const setting = { ...(await this.#readCluster()), begun: this.#journal.read() };
    const { subjects, unchosen, arrangement } = await this.#findSubjects(directories, setting);

    const all = [...subjects, ...unchosen];
    const client = setting.cluster === assumedCluster ? undefined : this.client();
    const machine = {
      ...(await readMachine(all, client, setting.localNode)),
      isReplaceable: setting.isReplaceable,
    };
    const plan = await this.#plan(all, machine, setting, arrangement);
    const items = plan.steps.filter(({ subject }) => subjects.includes(subject)).map(({ item }) => item);
    const steps = plan.steps.filter(({ item }) => item.action === 'adopt');
    const isFinal = this.dryRun || steps.length === 0;
    if (isFinal || this.showsTable) await this.show({ items }, planViews);
    else this.say(planViews.table({ items }, this.tableStyle('table')).trimEnd());
    this.warn(plan.warnings);
    const leftOver = plan.steps.flatMap(({ subject, item }) =>
      item.action === 'leave' && subjects.includes(subject) ? subject : [],
    );
    if (!this.dryRun) for (const subject of leftOver) await this.#maybeUndo(subject, setting);
    this.say(steps.length === 0 ? 'there is nothing to adopt' : `note: ${commonChanges}`);
    const staying = plan.steps.flatMap(({ subject, item }) => (item.action === 'leave' ? subject : []));
    const store = (): Promise<void> =>
      storeEntry(this.client(), setting.localNode ?? '', arrangement.entryWith(staying));
    const gone = arrangement.gone.join(', ');
    if (gone !== '') this.say(`note: this machine no longer has ${gone}, so orion may take those ports`);
    if (gone !== '' && isFinal && !this.dryRun) {
      if (!this.yes) await confirm(this.context, `this removes ${gone} from the setting orion-hosts`);
      await store();
    }
    if (isFinal) return;
    const names = steps.map(({ subject }) => subject.name).join(', ');
    if (!this.yes) await confirm(this.context, `this stops and converts ${names}, one after the other`);
    await store();
    const results = await despiteHangup(this.context, (signal) =>
      this.#convertAll(steps, setting, arrangement, signal),
    );
    this.warn(plan.warnings);
    if (this.showsTable) return;
    await this.show(
      { items: items.map((item) => Object.assign({ result: results.get(item.project) }, item)) },
      planViews,
    );
  }

  /** D5. A project that is refused can hold back others, and changes what they may convert, so this repeats until none is. */
  async #plan(
    all: readonly Subject[],
    machine: Machine,
    setting: Setting,
    { hosts, imitationsOf }: Arrangement,
  ): Promise<Plan> {
    const { cluster, localNode: node } = setting;
    const refusals = new Map<Subject, readonly string[]>();
    for (;;) {
      const plan = planAdoption(all, { ...machine, refusals });
      if (cluster === assumedCluster || node === undefined || cluster.stacks?.isAdmin === false) return plan;
      const known = refusals.size;
      for (const { subject, item, neighbours } of plan.steps) {
        // The cluster would refuse the ports of a proxy while it has the routes that give way to it.
        if (item.action === 'leave' || subject.isBegun || imitationsOf(subject.name).length > 0) continue;
        const reasons = await refusalsOf(subject, neighbours, this.#rehearsal(node, hosts));
        if (reasons.length > 0) refusals.set(subject, reasons);
      }
      if (refusals.size === known) return plan;
    }
  }

  #rehearsal(node: string, hosts: Rehearsal['hosts']): Rehearsal {
    return { client: this.client(), terminal: this.#terminal, node, hosts };
  }

  get #terminal(): Terminal {
    return { context: this.context, say: (text) => this.say(text), style: this.tableStyle('table') };
  }

  /** Standard output has only the plan. */
  protected override async showApplied(): Promise<void> {}

  async #readCluster(): Promise<Omit<Setting, 'begun'> & Pick<Machine, 'isReplaceable'>> {
    try {
      const client = this.client();
      const [{ cluster, localNode, nodes }, { peers }] = await Promise.all([
        readCluster(client),
        client.cluster(),
      ]);
      const hasVote = peers.some(({ id, voter }) => voter && id === localNode);
      const isReplaceable = workersOf(nodes).length > 1 && (!hasVote || cluster.data?.keepsQuorum === true);
      if (this.dryRun) return { cluster, localNode, isReplaceable };
      if (localNode === undefined)
        throw new OrionError(
          'CONFLICT',
          'this machine is not a node: join it first, with `orion cluster invite`',
        );
      if (cluster.stacks?.isAdmin === false)
        throw new OrionError('FORBIDDEN', 'orion adopt needs the role admin');
      return { cluster, localNode, isReplaceable };
    } catch (error) {
      if (!this.dryRun || !isOrionError(error, 'UNREACHABLE', 'UNAUTHENTICATED')) throw error;
      const cause = error.code === 'UNREACHABLE' ? 'no cluster responds' : 'you are not logged in';
      this.say(`note: ${cause}, so the plan assumes three machines like this one`);
      return { cluster: assumedCluster, localNode: 'this-machine', isReplaceable: true };
    }
  }

  /** `unchosen`: the engine's projects outside `directories`. The plan must not break them either. */
  async #findSubjects(
    directories: readonly string[],
    setting: Setting,
  ): Promise<Readonly<Record<'subjects' | 'unchosen', readonly Subject[]> & { arrangement: Arrangement }>> {
    const { env } = this.context;
    const hasEngine = engineSocket(env) !== undefined;
    if (!hasEngine && directories.length === 0)
      throw new OrionError(
        'USAGE',
        'this machine has no socket of Docker or Podman: set DOCKER_HOST, or name directories with Compose files',
      );
    const running = hasEngine ? await this.#readEngine(setting) : [];
    const isChosen = (one: (typeof running)[number]): boolean =>
      directories.length === 0 || directories.some((directory) => isFrom(one, directory));
    // Their containers have been removed since, or they never had any.
    const begun = [...setting.begun.values()]
      .filter(({ input }) => running.every(({ name }) => name !== input.name))
      .map(({ input }) => Object.assign(projectIn('/', env), input));
    const known = [...running, ...begun];
    const files = directories
      .filter((directory) => !known.some((one) => isFrom(one, directory)))
      .map((directory) => projectIn(directory, env));
    const inLabels = setting.cluster.stacks?.routes.length ? await routesInLabels(this.client()) : undefined;
    const arrangement = arrange([...known, ...files], setting, inLabels);
    const all = [...known.filter(isChosen), ...files]
      .map(arrangement.subjectOf)
      // The file alone could start the app on other directories than those of the containers.
      .map((one) =>
        one.project.containers.length === 0 && running.some(({ name }) => validName(name) === one.name)
          ? left(one, 'its containers were started from another directory: run orion adopt without DIR')
          : one,
      );
    const unknown = this.skip.find((name) => all.every((one) => one.name !== validName(name)));
    if (unknown !== undefined)
      throw new OrionError(
        'USAGE',
        `--skip ${unknown}: there is no such project; orion adopt --dry-run lists them`,
      );

    return {
      arrangement,
      subjects: all.map((one) => (this.#isSkipped(one) ? left(one, '--skip names it') : one)),
      unchosen: known
        .filter((one) => !isChosen(one))
        .map((one) => left(arrangement.subjectOf(one), 'it is in another directory')),
    };
  }

  #isSkipped(subject: Subject): boolean {
    return this.skip.some((name) => validName(name) === subject.name);
  }

  /** Undoes an earlier conversion that cannot continue and has left no app (D4). */
  async #maybeUndo(subject: Subject, { begun, cluster }: Setting): Promise<void> {
    const { name, project } = subject;
    const entry = begun.get(name);
    const hasApp = cluster.data?.services.some(({ app }) => app === name) === true;
    if (entry === undefined || hasApp || this.#isSkipped(subject)) return;
    if (!this.yes)
      await confirm(
        this.context,
        `the conversion of ${name} cannot continue, so this starts its containers again`,
      );
    if (cluster !== assumedCluster) await restoreOriginals(this.client(), name);
    const result = await this.#restore(name, presentIn(project, entry));
    this.say(`${titles[result]}: ${name}`);
    if (result === 'returned') this.#journal.end(name);
    else this.exitCode = exitFailed;
  }

  async #readEngine({ cluster, localNode }: Setting): ReturnType<typeof readProjects> {
    const onNode =
      cluster === assumedCluster || localNode === undefined ? undefined : imagesOn(this.client(), localNode);
    try {
      return await readProjects(this.#engine, this.context.env, onNode);
    } catch (error) {
      if (isOrionError(error)) throw error;
      throw new OrionError(
        'CONFLICT',
        `the engine cannot be read: ${messageOf(error)}. Run this as a user who may use its socket`,
        { cause: error },
      );
    }
  }

  /** It ends early if a project may run nowhere, since the next one could fare the same. */
  async #convertAll(
    steps: readonly Step[],
    { begun, localNode = '' }: Setting,
    { hosts, servedBy, imitationsOf }: Arrangement,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, Result>> {
    const results = new Map<string, Result>();
    const guestsOf = ({ subject }: Step): readonly string[] =>
      steps
        .filter((other) => other.subject !== subject)
        .filter((other) => sharedNetworksOf(subject, other.subject).some((one) => !staysOn(subject, one)))
        .map((other) => other.subject.name);
    // Those that have begun are stopped, so they come first. A project follows those that use its own network, and its proxy, without
    // which it would not survive.
    const rankOf = (step: Step): number =>
      step.subject.isBegun
        ? -1
        : 2 * guestsOf(step).length + Number(servedBy(step.subject.name).length === 0);
    for (const step of steps.toSorted((a, b) => rankOf(a) - rankOf(b))) {
      const { name, isBegun } = step.subject;
      const guest = guestsOf(step).find((one) => results.get(one) === 'returned');
      if (guest !== undefined && !isBegun) {
        this.say(`${name} stays under Compose, because ${guest} would no longer reach it`);
        results.set(name, 'returned');
        continue;
      }
      this.exitCode = exitOk;
      await deleteRoutes(this.client(), imitationsOf(name));
      const entry = await this.#prepare(
        step,
        this.#rehearsal(localNode, hosts),
        isBegun ? begun.get(name) : undefined,
      );
      const untouched = isBegun ? 'unfinished' : 'returned';
      const result =
        entry === undefined || signal.aborted ? untouched : await this.#convert(this.client(), step, entry);
      results.set(name, result);
      const automatic = result === 'adopted' ? await protectServed(this.client(), servedBy(name)) : [];
      if (automatic.length > 0)
        this.say(`${name} serves ${automatic.join(', ')}, which now fail over by themselves`);
      if (result !== 'unfinished') {
        this.warn(await reloadProxies(this.#engine, step.subject));
        this.#journal.end(name);
      }
      if (result === 'unfinished' || signal.aborted) break;
    }
    const isComplete = [...results.values()].every((one) => one === 'adopted');
    this.exitCode = signal.aborted ? exitInterrupted : isComplete ? exitOk : exitFailed;
    for (const [result, title] of Object.entries(titles)) {
      const names = steps
        .map(({ subject }) => subject.name)
        .filter((one) => (results.get(one) ?? 'untouched') === result);
      if (names.length > 0) this.say(`${title}: ${names.join(', ')}`); // D3
    }
    return results;
  }

  /** Leaves the originals as they are. Returns undefined after an error. */
  async #prepare(
    { subject, neighbours }: Step,
    rehearsal: Rehearsal,
    begun: Begun | undefined,
  ): Promise<Begun | undefined> {
    const { name, project } = subject;
    try {
      const refusals = await refusalsOf(subject, neighbours, rehearsal); // D5
      if (refusals.length > 0) throw new OrionError('CONFLICT', `${name}: ${refusals.join('\n')}`);
      if (begun !== undefined) return begun;
      const say = (text: string): void => this.say(printable(`${name}: ${text}`));
      this.warn(await pushLocalImages(this.client(), project, { env: this.context.env, say }));
      saveFile(project);
      return this.#journal.begin(name, project); // D1
    } catch (error) {
      this.reportError(error);
      return undefined;
    }
  }

  async #convert(client: OrionClient, step: Step, begun: Begun): Promise<Result> {
    const { name, project } = step.subject;
    const present = presentIn(project, begun);
    const watch = new AbortController();
    const reached = watchForClients(client, name, watch.signal);
    const wasReached = async (): Promise<boolean> => {
      watch.abort();
      // An earlier command may have run the app unobserved.
      return (await reached) || isInCluster(step.subject);
    };
    try {
      this.say(`${name}: stopping it for the conversion. If this command is interrupted, run it again.`);
      const end = await this.#start(client, step, { ...begun, originals: present });
      if (end === 'ready') {
        if (present.length > 0) await this.#guardOriginals(client, step.subject);
        return 'adopted';
      }
      // This needs no cluster, whose failure may have been the cause.
      if (end === 'refused' && !isInCluster(step.subject)) {
        // An earlier command may have converted its paths.
        await restoreOriginals(client, name).catch(() => {});
        return await this.#restore(name, present);
      }
      const exists = (await programsIn(client)).some((one) => ownerOf(one) === name);
      // After an error of this command, an app that exists may well be working.
      const isLost = exists ? end === 'unready' : end !== 'detached';
      if (isLost && (!exists || (await this.#withdraw(client, name, present, wasReached)))) {
        if (!exists) await restoreOriginals(client, name);
        return await this.#restore(name, present);
      }
    } catch (error) {
      this.reportError(error);
    } finally {
      watch.abort();
    }
    this.say(
      `${name} may not be running. Run the same command again to continue, or add --skip ${name} for the others.`,
    );
    if (present.length > 0 && (await arePresent(this.#engine, present).catch(() => true)))
      this.say(`To return to Compose instead: orion delete app ${name}; ${commandsToRestore(present)}`);
    return 'unfinished';
  }

  async #start(
    client: OrionClient,
    { subject, neighbours }: Step,
    { input, originals }: Begun,
  ): Promise<End> {
    const { paths, source } = input;
    let hasSent = false;
    try {
      const retired = await retire(this.#engine, originals);
      this.#journal.write(subject.name, { input, originals: retired });
      // Once the cluster has the app, its originals may be gone, and the journal has their files.
      const { layers, obstacles = [] } =
        (isInCluster(subject) ? undefined : await subject.project.readLayers?.(source)) ?? {};
      if (obstacles.length > 0) throw new OrionError('CONFLICT', obstacles.join('\n'));
      const options = { ...input.options, layers: { ...input.options.layers, ...layers }, adapts: true };
      this.#journal.write(subject.name, { input: { ...input, options }, originals: retired });
      const compose = await ComposeStart.read(
        client,
        { paths, options, protect: true, move: false, yes: true, neighbours },
        this.#terminal,
      );
      await compose.plan();
      const edits = editsOf(compose.draft);
      if (edits.length > 0) throw new OrionError('CONFLICT', edits.join('\n'));
      hasSent = true;
      await this.startImported(
        client,
        compose.draft,
        { paths, isNamed: false, prune: false, yes: true },
        compose,
      );
    } catch (error) {
      if (error instanceof Detached) return 'detached';
      this.reportError(error);
      return hasSent ? 'error' : 'refused';
    }
    if (this.exitCode !== exitOk) return this.exitCode === exitInterrupted ? 'detached' : 'unready';
    if (source === 'containers')
      this.say(printable(`note: the Compose file of ${subject.name} is now ${paths[0]}`));
    return 'ready';
  }

  /** The agent cannot remove those of another engine, so they must not be able to write. */
  async #guardOriginals(client: OrionClient, subject: Subject): Promise<void> {
    if (await awaitNames(this.#engine, subject).catch(() => true)) return;
    await client.showPaths(subject.name, { view: 'read-only' });
    const why = "its original containers stay in an engine that is not the agent's";
    this.say(`warning: the directories of ${subject.name} are read-only on this machine, because ${why}`);
  }

  /** D2. Stops the app. Returns whether it has also deleted it, which frees its ports for the originals. */
  async #withdraw(
    client: OrionClient,
    app: string,
    originals: Begun['originals'],
    wasReached: () => Promise<boolean>,
  ): Promise<boolean> {
    await stopAndWait(client, app, stopMs);
    this.say(`app/${app} has not become ready, and is stopped. It keeps its volumes.`);
    if (originals.length === 0 || !(await arePresent(this.#engine, originals))) return false;
    if ((await wasReached()) && !(await this.#agreesToReturn(app))) return false;
    await restoreOriginals(client, app);
    await client.deleteApp(app);
    return true;
  }

  async #restore(app: string, originals: Begun['originals']): Promise<Result> {
    const problems = await restore(this.#engine, originals);
    for (const problem of problems) this.say(printable(`error: ${app} does not run as before: ${problem}`));
    return problems.length > 0 ? 'unfinished' : 'returned';
  }

  /** `--yes` does not answer this, because it gives up writes. */
  async #agreesToReturn(app: string): Promise<boolean> {
    const { stdin, stderr } = this.context;
    const question = `Clients may have written to ${app} in orion. Return it to Compose, which lacks those writes? [y/N] `;
    return isTerminal(stdin) && isTerminal(stderr) && agrees(this.context, question);
  }
}
