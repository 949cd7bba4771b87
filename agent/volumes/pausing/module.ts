// Pauses the writers of volumes. It is apart from the module of volumes, because hooks and tunnels need it too.

import type { AgentModule } from '../../module.ts';
import { Pausing } from './pausing.ts';

export const pausingModule: AgentModule<void, Pausing> = (host) =>
  new Pausing({ ...host, running: () => host.supervisor().running });
