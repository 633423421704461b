// Maps routes to URLs. A route with an HTML file has the URL of that file, and all others are in the fragment.

/** The folder of the site. This script is in its assets/. */
const ROOT = new URL('..', document.currentScript.src);

/** scripts/static-pages.mjs writes these. The name of a shared lesson or of a drawn incident does not match. */
const ROUTES_WITH_FILES = /^\/(glossary|learn(\/[a-z0-9-]+)?)$/;

/** The routes that a running broker's page has itself. Its other routes lead to the simulator. */
const LIVE_ROUTES = /^\/(topics|schemas|security|\?|$)/;

const query = new URLSearchParams(location.search);

export const isEmbedded = query.has('embed');

/** Set if a running broker serves this page, which then shows its cluster. */
export const liveToken =
  /^[0-9a-f]{32}$/.test(query.get('token')) && ROOT.pathname === '/' ? query.get('token') : undefined;

export const ofFile = (path) => new URL(path, ROOT).href;

export function ofRoute(route, embeds) {
  const search = embeds ? '?embed' : '';
  const url = ROUTES_WITH_FILES.test(route) ? `.${route}/${search}` : `${search}#${route}`;
  if (!liveToken) return ofFile(url);
  return ofFile(LIVE_ROUTES.test(route) ? `?token=${liveToken}#${route}` : `simulator/${url}`);
}

export function currentPath() {
  if (location.hash.startsWith('#/')) return location.hash.slice(1).split('?')[0];
  const file = location.pathname.slice(ROOT.pathname.length);
  return `/${file.replace(/\/?(index\.html)?$/, '')}`;
}

/** Pairs of a name and a value. */
export const currentParams = () => [...new URLSearchParams(location.hash.split('?')[1])];

export function navigate(path, params, replaces) {
  const route = params.length > 0 ? `${path}?${new URLSearchParams(params)}` : path;
  history[replaces ? 'replaceState' : 'pushState'](null, '', ofRoute(route, isEmbedded));
  dispatchEvent(new PopStateEvent('popstate'));
}
