// Adds access to single files to the volumes of this node. Its code is loaded with the first request.

import type { AgentModule } from '../../module.ts';
import type { Tunnels } from '../../tunnels/tunnels.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import type { FileRequests } from './requests.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
  readonly tunnels: Tunnels;
}

export const volumeFilesModule: AgentModule<Needs, () => Promise<FileRequests>> = (
  host,
  { reconciler, tunnels },
) => {
  let loaded: Promise<FileRequests> | undefined;
  const load = async (): Promise<FileRequests> => {
    const requests = new (await import('./requests.ts')).FileRequests(reconciler, host);
    reconciler.extend(requests);
    return requests;
  };
  const requests = (): Promise<FileRequests> => (loaded ??= load());
  host.on('volumes.files', ({ id, request }) =>
    tunnels.onTransfer(id, async (...tunnel) => (await requests()).serve(request, ...tunnel)),
  );
  return requests;
};
