// Adapts TypeDoc to Markdown that is also read in the repository and in the npm package, and to the page beside it.
import { globSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Comment, CommentTag, Converter, DefaultTheme, JSX, normalizePath, PageEvent } from 'typedoc';

const ROOT = normalizePath(fileURLToPath(new URL('../..', import.meta.url)));
export const HOME = `${ROOT}docs/README.md`;

/** The table of contents: the headings of the home page, each with the links of its list. */
const SECTIONS = readFileSync(HOME, 'utf8')
  .split('\n## ')
  .slice(1)
  .map((section) => ({
    heading: section.split('\n')[0],
    entries: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, title, link]) => ({
      title,
      path: posix.join(ROOT, 'docs', link),
    })),
  }));
const ENTRIES = SECTIONS.flatMap(({ entries }) => entries);
export const DOCUMENTS = ENTRIES.map(({ path }) => path).filter((path) => path.endsWith('.md'));

/** Documents link to the page with the address of `cargo xtask serve`. */
export const LOCAL_PAGE = 'http://localhost:8080/';
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA } = process.env;
export const REPOSITORY = GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;
/** Without a known repository, links to source files become plain text. */
const SOURCES = GITHUB_SHA ? `${REPOSITORY}/blob/${GITHUB_SHA}/` : 'unlinked:';

export function plugin(app) {
  checkContents(app.logger);
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const { title, path } of ENTRIES) findPage(project, path).name = title;
    for (const document of project.documents) {
      // The theme shows the title from the table of contents instead.
      document.content[0].text = document.content[0].text.replace(/^# .*/, '');
      document.content = document.content.map((part) => linkToSource(project, part));
    }
    for (const exported of project.children[0].children) categorize(exported);
  });
  app.renderer.defineTheme('shore', ShoreTheme);
  app.renderer.hooks.on('head.begin', renderPageTheme);
  app.renderer.on(PageEvent.END, (page) => {
    adaptContents(page, app.renderer.router, app.logger);
    replaceSearch(page, app.renderer.router);
    improveAccessibility(page);
    checkOwnAnchors(page, app.logger);
  });
}

export function adaptMarkdown(parser) {
  parser.core.ruler.push('shore', ({ tokens }) => {
    for (const [index, token] of tokens.entries()) {
      // TypeDoc would highlight output and commands as TypeScript.
      if (token.type === 'fence') token.info ||= 'text';
      if (token.type !== 'heading_open') continue;
      // TypeDoc would leave code out of a heading's anchor and menu entry.
      for (const child of tokens[index + 1].children) if (child.type === 'code_inline') child.type = 'text';
    }
  });
}

class ShoreTheme extends DefaultTheme {
  buildNavigation(project) {
    const items = super.buildNavigation(project).flatMap((item) => (item.path ? item : item.children));
    return SECTIONS.map(({ heading, entries }) => ({
      text: heading,
      children: entries.map(({ title }) => withoutLinkInHeading(items.find(({ text }) => text === title))),
    }));
  }
}

/** The heading of a branch is a button, which must not contain a link. */
function withoutLinkInHeading({ children, ...link }) {
  return children ? { text: link.text, children: [{ ...link, text: 'Overview' }, ...children] } : link;
}

/** Returns the document or module of a file, if the site has one. */
function findPage(project, path) {
  const target = project.files.resolve(project.files.registerAbsolute(path).target, project);
  return typeof target === 'object' ? target : undefined;
}

/** TypeDoc would copy each linked file into the site, which is right only for images. */
function linkToSource(project, part) {
  const path = part.kind === 'relative-link' && project.files.resolve(part.target, project);
  if (typeof path !== 'string' || path.endsWith('.png')) return part;
  return { kind: 'text', text: SOURCES + posix.relative(ROOT, path) };
}

/** Most exports mirror kafkajs, and would hide ours in one list. */
function categorize(exported) {
  const file = exported.project.getSymbolIdFromReflection(exported).packagePath;
  let category = 'Options and results';
  if (['KafkaShore', 'explore', 'Actions'].includes(exported.name)) category = 'Cluster and explore';
  else if (file.startsWith('src/kafka/')) category = 'kafkajs API';
  else if (exported.name.endsWith('Error')) category = 'Errors';
  exported.comment ??= new Comment();
  exported.comment.blockTags.push(new CommentTag('@category', [{ kind: 'text', text: category }]));
}

/** The page's colours and fonts, and the visitor's choice of light or dark. */
function renderPageTheme() {
  const [variables] = /^:root \{.*?^\}/ms.exec(readFileSync(`${ROOT}www/styles/tokens.css`, 'utf8'));
  const script = "localStorage.setItem('tsd-theme', localStorage.getItem('kafka-shore theme') ?? 'os')";
  return JSX.createElement(JSX.Raw, { html: `<style>${variables}</style><script>${script}</script>` });
}

function adaptContents(page, router, logger) {
  const linkByTitle = (mention, path) => {
    const document = findPage(page.project, ROOT + path);
    if (document === page.project) return mention;
    if (document) return `<a href="${router.relativeUrl(page.model, document)}">${document.name}</a>`;
    logger.warn(`${page.model.name} refers to ${path}, which docs/README.md does not list`);
    return mention;
  };
  const replaceFileName = (link, start, file) => {
    const document = page.project.documents.find((other) => router.getFullUrl(other) === `documents/${file}`);
    return document ? `${start}${document.name}</a>` : link;
  };
  page.contents = page.contents
    .replaceAll(`href="${LOCAL_PAGE}`, `href="${router.baseRelativeUrl(page.model, '../')}`)
    .replace(/<a href="unlinked:.*?>(.*?)<\/a>/gs, '$1')
    .replace(/(<a href="([\w-]+\.html)[^>]*>)[\w/-]+\.md<\/a>/g, replaceFileName)
    // No relative link from packages/npm/ to docs/ works both in the repository and in the package, so guides name the path.
    .replace(/<code>(docs\/[\w/-]+\.md)<\/code>/g, linkByTitle)
    .replace('<h1>Module ', '<h1>')
    .replace(/<p>Generated .*?do not edit\.<\/p>/, '');
}

/** Puts Pagefind into the search dialog. TypeDoc's own search has no excerpts, and fails on a query with a colon. */
function replaceSearch(page, router) {
  const ui = router.baseRelativeUrl(page.model, 'pagefind/pagefind-component-ui');
  const elements = ['input', 'summary', 'results'].map((name) => `<pagefind-${name}></pagefind-${name}>`);
  // A result on the same page loads no new page, so the dialog would stay open.
  const close = "if (event.target.closest('a')) this.dispatchEvent(new Event('cancel'))";
  // Without a weight, the many short pages of types would rank above the guides.
  const weight = page.model.isDocument() || page.model.name === 'KafkaShore' ? 2 : 0.5;
  page.contents = page.contents
    .replace(
      /<script async src="[^"]*search\.js[^"]*"/,
      `<link rel="stylesheet" href="${ui}.css"/><script defer src="${ui}.js"`,
    )
    .replace(/(<dialog id="tsd-search"[^>]*)>/, `$1 onclick="${close}">${elements.join('')}`)
    .replace('<div class="col-content"', `$& data-pagefind-weight="${weight}"`);
}

/**
 * The theme has no main landmark, its menus have no names, it skips levels of headings, and it puts links into buttons.
 * A Markdown table can have an empty heading, and a wide one scrolls.
 */
function improveAccessibility(page) {
  page.contents = page.contents
    .replace('<div class="col-content"', '$& role="main"')
    .replace('<div class="page-menu"', '$& role="navigation" aria-label="On this page"')
    .replace('<nav id="tsd-sidebar-links"', '$& aria-label="Site"')
    .replace('<nav class="tsd-navigation"', '$& aria-label="Documents"')
    .replace('<h4>Hierarchy', '<h4 aria-level="2">Hierarchy')
    .replace('<h5 class="tsd-index-heading', '<h5 aria-level="2" class="tsd-index-heading')
    .replaceAll(/<summary\b.*?<\/summary>/gs, (summary) => summary.replace(/<a href="#.*?<\/a>/s, ''))
    .replaceAll('<table>', '<table tabindex="0">')
    .replaceAll('<th></th>', '<td></td>');
}

/** TypeDoc checks only the anchors of links to other pages. */
function checkOwnAnchors({ contents, model }, logger) {
  for (const [, anchor] of contents.matchAll(/<a href="#([^"]+)"/g)) {
    if (!contents.includes(`id="${anchor}"`)) logger.warn(`${model.name} links to #${anchor}, which does not exist`);
  }
}

function checkContents(logger) {
  const paths = globSync(['packages/npm/guides/*.md', 'docs/*/*.md'], { cwd: ROOT, exclude: ['docs/decisions'] });
  for (const path of paths.map(normalizePath)) {
    if (!DOCUMENTS.includes(ROOT + path)) logger.error(`add ${path} to docs/README.md`);
  }
}
