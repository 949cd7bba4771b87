// The dialog that protects a running app, as `orion start --protect` does: its directories become volumes, which then fail over by themselves.

import type { VNode } from 'preact';
import type { OrionClient } from '../../src/client/client.ts';
import {
  candidatesOf,
  planProtection,
  type ProtectionPlan,
  surveyBodyOf,
} from '../../src/importing/protection.ts';
import { runningProject } from '../../src/importing/running-project.ts';
import type { AppMembers } from '../../src/model/apps.ts';
import { clusterSizeOf, dataFactsOf } from '../../src/model/data-facts.ts';
import { asService } from '../../src/model/jobs/jobs.ts';
import type { Converted } from '../../src/model/volumes/conversion-schema.ts';
import { automaticFailover } from '../../src/model/volumes/policy.ts';
import { blockerAmong } from '../../src/views/apps/survival.ts';
import { send, write } from '../../src/views/model/questions.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { settle } from '../actions/settle.tsx';
import { useOnce } from '../live/once.ts';
import { store } from '../live/store.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog } from '../ui/modal.tsx';
import { Close, Pending } from '../ui/notices.tsx';
import { capitalized } from '../ui/text.tsx';

type Plan = Pick<ProtectionPlan, 'node' | 'rows'>;

const nothingToConvert: Plan = { node: undefined, rows: [] };

/** `converts`: it has data outside of volumes. */
export function Protect({ app, converts }: { readonly app: AppMembers; readonly converts: boolean }): VNode {
  const response = useOnce(async (signal) => (converts ? planConversion(app, signal) : nothingToConvert));
  const plan = valueOf(response);
  if (plan === undefined)
    return (
      <>
        <Pending response={response} text="Measuring its data…" />
        <Close />
      </>
    );
  const submit = async (field: Field): Promise<void> => {
    const volumes = plan.rows.flatMap(({ title, conversion }) => (field(title) === 'on' && conversion) || []);
    const begun =
      plan.node !== undefined && volumes.length > 0
        ? await client.convert(app.name, { node: plan.node, volumes })
        : undefined;
    closeDialog();
    settle(
      send([write(`protect ${app.name}`, (own) => finish(own, app.name, begun?.id ?? '', volumes), String)]),
    );
  };
  return (
    <Form verb={`Protect ${app.name}`} submit={submit}>
      {plan.rows.map(({ title, bytes, result, conversion }) => (
        <label key={title} class="choice">
          <input
            type="checkbox"
            name={title}
            defaultChecked={conversion !== undefined}
            disabled={conversion === undefined}
          />
          <span>
            {printable(title)} {bytes !== undefined && <span class="dim">{formatBytes(bytes)}</span>}
          </span>
          <span class="dim small">{printable(capitalized(result))}</span>
        </label>
      ))}
      {plan.rows.some(({ conversion }) => conversion) && (
        <p>
          The app keeps running during the copy, and restarts once. The originals stay on {plan.node}, but
          later edits there have no effect: leave out a directory that you or other programs write to, and
          list it in <code>x-orion.local</code>. The role developer can use the new volumes.
        </p>
      )}
      <p>
        If its machine is down for {automaticFailover.afterSeconds} seconds, the app continues on another one
        from the last copy. It then lacks the writes since that copy, usually those of a minute.
      </p>
      <p class="dim small">
        A Compose file needs no change. In an <code>orion.yaml</code>, list its volumes with{' '}
        <code>failover: auto</code>.
      </p>
    </Form>
  );
}

async function planConversion({ name, services: members }: AppMembers, signal: AbortSignal): Promise<Plan> {
  const { services, objects, cluster } = store.world;
  const facts = dataFactsOf({
    ...clusterSizeOf(cluster),
    services: [...services.values(), ...Array.from(objects.Job.values(), asService)],
    volumes: [...objects.Volume.values()],
  });
  const node = facts?.services.find((one) => one.app === name && one.node !== undefined)?.node;
  if (facts === undefined) throw new Error('This needs feature level 4: finish the upgrade first.');
  if (node === undefined) throw new Error('The app has not started on a machine yet.');
  const project = runningProject(
    name,
    facts,
    members.flatMap(({ metadata }) => Object.keys(metadata.labels)),
  );
  const candidates = candidatesOf(project, facts);
  while (candidates.length > 0) {
    signal.throwIfAborted();
    const survey = await client.survey(
      node,
      surveyBodyOf(candidates, { facts, node, level: clusterSizeOf(cluster).level }),
    );
    if (!survey.isMeasuring)
      return planProtection(candidates, {
        project,
        facts,
        node,
        survey,
        isMove: false,
        hasFilesElsewhere: () => false,
      });
  }
  return nothingToConvert;
}

/** If the tab is closed meanwhile, the conversion goes on, and the page offers the rest again. */
async function finish(
  own: OrionClient,
  name: string,
  id: string,
  volumes: readonly Converted[],
): Promise<string> {
  for (const { volume } of volumes) await own.volume(volume).wait({ id, kind: 'import' }, {});
  const obstacle = blockerAmong((await own.app(name)).status.obstacles);
  if (obstacle !== undefined)
    throw new Error(
      `${volumes.length > 0 ? 'the data is in volumes, but ' : ''}it cannot fail over: ${obstacle.message}`,
    );
  await own.protectApp(name);
  return 'done';
}
