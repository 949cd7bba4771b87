// Adds surveys and conversions to the volumes of this node (src/model/volumes/conversion.ts).

import { readDefaultAddresses } from '../../../src/platform/engine/default-addresses.ts';
import { findComposeData } from '../../../src/protocol/agent/compose-data.ts';
import { findOriginals } from '../../../src/protocol/agent/originals.ts';
import { surveyOriginals } from '../../../src/protocol/agent/survey.ts';
import type { AgentModule } from '../../module.ts';
import { mayConfigureNetwork } from '../../network/capabilities.ts';
import { readFirewalls } from '../../network/published/host-firewall.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import { composeDataOf, originalsOf } from './containers.ts';
import { conversions } from './filling.ts';
import { Surveyor } from './survey.ts';

export const conversionModule: AgentModule<{ readonly reconciler: VolumeReconciler }, void> = (
  { serve, directory, runtimes, nodeId, log },
  { reconciler },
) => {
  const { engine, imageVolumes } = runtimes.container;
  const surroundings = { engine, imageVolumes, nodeId, agentDirectory: directory };
  const surveyor = new Surveyor(surroundings, reconciler);
  reconciler.extend(conversions({ ...surroundings, host: reconciler, paths: reconciler.paths, log }));
  serve(surveyOriginals, async (body) => ({
    ...(await surveyor.survey(body)),
    ...(body.readsAddresses === true && { engineAddresses: await readDefaultAddresses(engine) }),
    ...(body.readsFirewall === true && mayConfigureNetwork() && { firewalls: await readFirewalls() }),
  }));
  serve(findComposeData, (body) => composeDataOf(body, engine));
  serve(findOriginals, async ({ apps }) => ({ running: await originalsOf(apps, engine) }));
};
