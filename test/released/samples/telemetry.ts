// The export by OpenTelemetry, whose configuration the agents keep.

import { currentBuild } from '../build.ts';
import { eventually } from '../installed.ts';
import { receiverUrl } from '../servers.ts';
import { apply, runJob, type Sample } from './sample.ts';

export const telemetry: Sample = {
  level: 3,

  async write(_site, { client }) {
    await client.putSetting('orion-otel', JSON.stringify({ endpoint: receiverUrl }));
  },

  uses: {
    'the export sends new output': async (site) => {
      const jobs = [{ name: 'exported', path: '/', command: ['echo', 'a line for the receiver'] }];
      await apply(site, currentBuild, 'exported', { jobs });
      await runJob(site, 'exported');
      await eventually('the receiver has the line', () =>
        site.servers.bodiesAt('/v1/logs').some((body) => body.includes('a line for the receiver')),
      );
    },
  },
};
