// The part of an explanation (why.ts, why-job.ts) that concerns the app of a service or job.

import { asService } from '../../model/jobs/jobs.ts';
import type { Assignment, Job, Node, Service } from '../../model/objects.ts';
import {
  type App,
  appOf,
  misfitOfApp,
  misfitText,
  needsOf,
  nodeOfApp,
  pinsOf,
  pinsText,
  competingReplicas,
} from '../../model/scheduling/app.ts';
import { type FitVerdict, freeCapacityOf, type NodeVerdict } from '../../model/scheduling/fit.ts';
import { returnHint, unbindHint } from '../../model/services/binding.ts';
import { appText } from './app-text.ts';

/** The objects that decide where an app can run. */
export interface AppObjects {
  readonly services: readonly Service[];
  readonly jobs: readonly Job[];
  readonly nodes: readonly Node[];
  readonly assignments: readonly Assignment[];
}

function appWith({ spec }: Service, { services, jobs, assignments }: AppObjects): App | undefined {
  if (spec.app === undefined) return undefined;
  return appOf(spec.app, {
    membersOf: (app) => [...services, ...jobs.map(asService)].filter((one) => one.spec.app === app),
    assignmentsOfService: (name) => assignments.filter((one) => one.spec.service === name),
  });
}

/** The node, members and data of the app of `service`. */
export function appLines(service: Service, objects: AppObjects): readonly string[] {
  const app = appWith(service, objects);
  if (app === undefined) return [];
  const pins = pinsOf(app);
  return [
    `it belongs to the app ${appText(service)}`,
    `the app moves only as a whole: ${app.members.map(({ metadata }) => metadata.name).join(', ')}`,
    ...(pins.length === 0 ? [] : [`the app is bound: ${pinsText(pins)}`]),
  ];
}

/** Adds a verdict to each node: whether it could take the whole app of `service`. */
export function withApp(verdicts: NodeVerdict[], service: Service, objects: AppObjects): NodeVerdict[] {
  const app = appWith(service, objects);
  if (app === undefined) return verdicts;
  return verdicts.map(({ node, fits, filters }) => {
    const verdict = { filter: 'app', ...verdictOn(app, node, objects) };
    return { node, fits: fits && verdict.passed, filters: [...filters, verdict] };
  });
}

function verdictOn(app: App, name: string, { nodes, assignments }: AppObjects): Omit<FitVerdict, 'filter'> {
  const nodeNamed = (wanted: string): Node | undefined =>
    nodes.find(({ metadata }) => metadata.name === wanted);
  const pin = pinsOf(app).find(({ node }) => node !== name);
  if (pin !== undefined) {
    const remedy = `the app ${app.name} runs only on ${pin.node}: ${returnHint(nodeNamed(pin.node), pin.member)}${unbindHint(pin.member, nodeNamed(pin.node))}`;
    return { passed: false, detail: pinsText([pin]), remedy };
  }
  const node = nodeNamed(name);
  if (node === undefined) return { passed: false, detail: 'is gone' };
  const isHome = name === nodeOfApp(app);
  const free = freeCapacityOf(
    node,
    competingReplicas(
      app,
      assignments.filter(({ spec }) => spec.node === name),
    ),
  );
  const misfit = misfitOfApp(app, needsOf(app, !isHome), node, free);
  if (misfit === undefined)
    return { passed: true, detail: isHome ? 'is its node' : 'could take the whole app' };
  const remedy = misfit.filter.remedy?.(misfit.asking, node);
  return { passed: false, detail: misfitText(misfit, node, free), ...(remedy !== undefined && { remedy }) };
}
