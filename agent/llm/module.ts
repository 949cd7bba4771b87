// Connects the named files of this node to the session.

import type { Members } from '../../src/platform/pki/members.ts';
import type { AgentModule } from '../module.ts';
import type { Tunnels } from '../tunnels/tunnels.ts';
import { NamedFiles } from './named-files.ts';

interface Needs {
  readonly members: () => Members | undefined;
  readonly tunnels: Tunnels;
}

export const namedFileModule: AgentModule<Needs, NamedFiles> = (host, { members, tunnels }) => {
  const { on, timing } = host;
  const files = new NamedFiles({ ...host, members, timing: timing.files });
  on('files.plan', (plan) => files.onPlan(plan));
  on('files.copy', ({ sha256 }) => files.onCopy(sha256));
  on('files.upload', ({ id, sha256, bytes }) =>
    tunnels.onTransfer(id, (frames, signal, input) =>
      files.onUpload(sha256, { bytes, frames, input }, signal),
    ),
  );
  return files;
};
