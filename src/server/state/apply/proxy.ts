// The proxies of nodes, as their agents report them.

import type { ApplyResult } from '../../../model/command.ts';
import { proxyType } from '../../../model/scheduling/node.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { type CommandOf, stale } from './validate.ts';

export function setProxy(overlay: Overlay, command: CommandOf<'node.proxy'>): ApplyResult {
  const node = overlay.get('node', command.node);
  if (node === undefined) return stale(`node "${command.node}" is gone`);
  const { proxy } = command;
  const { proxy: _proxy, engineNetworks: _networks, ...status } = node.status;
  const engineNetworks = command.engineNetworks && [...command.engineNetworks];
  const { problems = [] } = proxy;
  const conditions =
    problems.length === 0
      ? status.conditions.filter(({ type }) => type !== proxyType)
      : withConditions(
          status.conditions,
          [{ type: proxyType, status: 'False', reason: 'CannotServe', message: problems.join(' ') }],
          overlay.time,
        );
  const hasProxy = Object.keys(proxy).length > 0;
  overlay.put('node', {
    ...node,
    status: { ...status, ...(hasProxy && { proxy }), ...(engineNetworks && { engineNetworks }), conditions },
  });
  return { kind: 'done' };
}
