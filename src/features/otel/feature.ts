// OpenTelemetry: the leader exports metrics and the traces of deployments, and configures the export of agents (agent/otel/).

import type { Setting } from '../../model/objects.ts';
import { otelOptionsOf, otelSetting } from '../../model/otel-options.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Feature, FeatureHost } from '../../server/feature.ts';
import { type OtelFeed, otelFeedOf } from './feed.ts';
import type { LeaderExport } from './leader-export.ts';

export const otelFeature = {
  start: (host) => ({ controllers: [new OtelController(host)] }),
} satisfies Feature;

/** Loads and runs the export while the setting exists. */
class OtelController extends LeaderLoop {
  readonly #host: FeatureHost;
  readonly #feed: OtelFeed;
  #ignored: Setting | undefined;
  #running: LeaderExport | undefined;
  #loaded: { readonly LeaderExport: typeof LeaderExport } | undefined;

  constructor(host: FeatureHost) {
    super(host.logError('the OpenTelemetry export failed'));
    this.#host = host;
    this.#feed = otelFeedOf(host);
  }

  override stop(): void {
    super.stop();
    this.#close();
  }

  protected override next(term: number): (() => Promise<void>) | undefined {
    const { peer } = this.#host;
    const setting = peer.view.settings.get(otelSetting);
    const options = otelOptionsOf(setting);
    if (setting === undefined || options === undefined) {
      if (this.#running !== undefined) this.#feed.publish(undefined);
      this.#close();
      if (setting !== undefined && setting !== this.#ignored) this.#ignore(setting);
      return undefined;
    }
    return async () => {
      this.#loaded ??= await import('./leader-export.ts');
      if (peer.controlTerm() !== term) return;
      this.#running ??= new this.#loaded.LeaderExport(this.#host, { setting, options });
      this.#running.tick({ setting, options });
    };
  }

  #ignore(setting: Setting): void {
    this.#ignored = setting;
    const { name, uid } = setting.metadata;
    this.#host.onEvent({
      regarding: { kind: 'Setting', name, uid },
      type: 'Warning',
      reason: 'ExportFailed',
      message: 'this setting is from before feature level 3, and is ignored: delete it, and set it again',
      source: 'peer',
    });
  }

  #close(): void {
    this.#running?.close();
    this.#running = undefined;
  }
}
