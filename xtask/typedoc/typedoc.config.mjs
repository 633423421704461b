// `cargo xtask build-docs` runs TypeDoc with these options. docs/README.md lists the documents.
import { adaptMarkdown, DOCUMENTS, HOME, LOCAL_PAGE, plugin, REPOSITORY } from './plugin.mjs';

export default {
  name: 'kafka-shore docs',
  out: '../../dist/docs',
  readme: HOME,
  projectDocuments: DOCUMENTS,
  plugin: [plugin],

  entryPoints: ['../../packages/npm/src/entry/api.ts'],
  alwaysCreateEntryPointModule: true,
  // The public types do not use the generated bindings, so the site needs no wasm build. The package's build checks types.
  skipErrorChecking: true,
  excludeInternal: true,
  excludeExternals: true,
  disableSources: true,
  categoryOrder: ['Cluster and explore', 'Options and results', 'Errors', '*'],
  sort: ['static-first', 'alphabetical'],
  groupOrder: ['Constructors', 'Methods', '*'],

  // Broken links are warnings.
  treatWarningsAsErrors: true,
  validation: { notExported: false },

  theme: 'shore',
  navigationLinks: {
    Sandbox: LOCAL_PAGE,
    Learn: `${LOCAL_PAGE}learn/`,
    'Use in tests': `${LOCAL_PAGE}use-in-tests/`,
    Docs: `${LOCAL_PAGE}docs/`,
    ...(REPOSITORY && { Source: REPOSITORY }),
  },
  favicon: '../../www/icons/shore.svg',
  customCss: 'style.css',
  highlightLanguages: [
    'go',
    'html',
    'java',
    'javascript',
    'json',
    'markdown',
    'properties',
    'python',
    'rust',
    'shellscript',
    'typescript',
    'xml',
  ],
  lightHighlightTheme: 'github-light-high-contrast',
  darkHighlightTheme: 'github-dark-default',
  markdownItOptions: { html: true, linkify: false },
  markdownItLoader: adaptMarkdown,
  navigation: { includeCategories: true },
  headings: { readme: false, document: true },
  visibilityFilters: {},
  includeHierarchySummary: false,
  hideGenerator: true,
  cacheBust: true,
};
