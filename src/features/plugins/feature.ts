// Plugins: programs from cluster.toml that run on the leader, receive events and score nodes.

import { dirname } from 'node:path';
import { pluginUse } from '../../model/security/secret-uses.ts';
import type { Feature } from '../../server/feature.ts';
import { Plugins } from './plugins.ts';
import { pluginRoutes, pluginSpec } from './routes.ts';

export const pluginFeature = {
  spec: pluginSpec,
  startEarly: ({ peer, propose, id, config, configFile, openSecret, serve, onStop, clock, log }) => {
    const plugins = new Plugins({
      configs: config.plugins,
      cluster: config.name,
      peer: id,
      directory: dirname(configFile),
      view: peer.view,
      lookUp: (kind, name) =>
        kind === 'secret' ? openSecret(pluginUse(name)) : peer.view.settings.get(name)?.spec.data,
      propose,
      serve,
      clock,
      log,
    });
    onStop(() => plugins.close());
    return { controllers: [plugins], routes: pluginRoutes, ports: { score: plugins.score.bind(plugins) } };
  },
} satisfies Feature;
