// The names of some settings, apart from their parsers, which the client must not load.

export const hostsSetting = 'orion-hosts';
export const middlewaresSetting = 'orion-middlewares';
export const proxySetting = 'orion-proxy';
