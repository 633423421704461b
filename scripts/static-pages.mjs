// The HTML files of the lessons, their index, the glossary and "Use in tests". Each is index.html with text that needs
// no wasm. Their markup follows src/ui/learn, so that nothing moves when the UI takes its place.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';

import { importTool } from '../editor/build.mjs';

const { marked } = await importTool('marked');

/** `files` has the text of each path below lessons/. Returns the HTML of each folder of the site. */
export function staticPages(template, files, siteUrl) {
  const lessonFiles = [...files].filter(([path]) => !path.startsWith('course/'));
  const lessons = lessonFiles.map(([path, text]) => parseLesson(path, text));
  const [main] = template.match(/<main.*<\/main>/s);
  const [loadingCard] = main.match(/<section class="card loading-card".*?<\/section>/s);
  const pages = [
    indexPage(lessons, files.get('course/chapters.md'), loadingCard),
    glossaryPage(lessons, files.get('course/glossary.md'), loadingCard),
    testingPage(template.includes('data-docs')),
    ...lessons.map((lesson) => lessonPage(lesson, main)),
  ];
  return new Map([
    ['', withUrl(template, '', siteUrl)],
    ...pages.map((page) => [page.folder, withUrl(render(template, page), page.folder, siteUrl)]),
  ]);
}

export function sitemap(folders, siteUrl) {
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9">',
    ...folders.map((folder) => `<url><loc>${escapeHtml(siteUrl + folder)}</loc></url>`),
    '</urlset>\n',
  ].join('\n');
}

function render(template, { folder, title, description, main, section = 'learn/', isStatic = false }) {
  const toRoot = folder.replace(/[^/]+/g, '..');
  return template
    .replace(/(?<=<title>)[^<]*|(?<="og:title" content=")[^"]*/g, () => escapeHtml(`${title} · kafka-shore`))
    .replace(/(?<=description" content=")[^"]*/g, () => escapeHtml(description))
    .replace(' aria-current="page"', '')
    .replace(`href="./${section}"`, '$& aria-current="page"')
    .replace('<html', isStatic ? '<html data-static' : '<html')
    .replace(/<main.*<\/main>/s, () => main)
    .replace(/(?<=(href|src)=")\.\//g, toRoot);
}

function withUrl(html, folder, siteUrl) {
  if (!siteUrl) return html;
  const url = escapeHtml(siteUrl + folder);
  return html.replace(
    '</head>',
    `<link rel="canonical" href="${url}" /><meta property="og:url" content="${url}" /></head>`,
  );
}

function lessonPage({ folder, title, question, chapter, steps, text }, main) {
  const column = `
    <div class="side"><section class="lesson">
      <header>
        <p class="chapter-name">${escapeHtml(chapter)}</p>
        <p class="small muted">${steps > 0 ? `Step 1 of ${steps}` : 'Challenge'}</p>
        <button class="button plain slim start-over" disabled>Start over</button>
        <h2>${escapeHtml(title)}</h2>
        <p class="question muted">${escapeHtml(question)}</p>
        ${steps > 0 ? `<div class="steps"><i class="now"></i>${'<i></i>'.repeat(steps - 1)}</div>` : ''}
      </header>
      <div class="lesson-body stack" tabindex="0"><div class="prose">${prose(text)}</div></div>
      <footer><a class="button plain" href="./learn/">All lessons</a></footer>
    </section></div>`;
  return {
    folder,
    title,
    description: `${question} Try it on a Kafka cluster that runs in your browser.`,
    main: main.replace('"work"', '"work in-lesson without-drawer"').replace('</main>', () => `${column}</main>`),
  };
}

function indexPage(lessons, chapters, loadingCard) {
  const sorted = lessons.toSorted((a, b) => (a.steps === 0) - (b.steps === 0) || a.order - b.order);
  const link = ({ folder, title }) => `<li><a href="./${folder}">${escapeHtml(title)}</a></li>`;
  const chapter = ({ heading }) => {
    const links = sorted.filter((lesson) => lesson.chapter === heading).map(link);
    return `<section class="chapter"><header><h3>${escapeHtml(heading)}</h3></header><ol>${links.join('')}</ol></section>`;
  };
  const title = 'Learn Kafka on a running cluster';
  const description = 'Interactive lessons and challenges, from the first record to replication, Streams and Connect.';
  const content = `<div class="chapters">${sections(chapters).map(chapter).join('\n')}</div>`;
  return { folder: 'learn/', title, description, main: textPage(title, description, content + loadingCard) };
}

function glossaryPage(lessons, glossary, loadingCard) {
  const terms = sections(glossary).sort((a, b) => (a.heading.toLowerCase() < b.heading.toLowerCase() ? -1 : 1));
  const entry = ({ heading, body }) => {
    const lesson = lessons.find(({ name }) => name === directive(body, 'lesson'));
    const link = lesson ? `<a class="more" href="./${lesson.folder}">Lesson: ${escapeHtml(lesson.title)}</a>` : '';
    return `<div><dt>${escapeHtml(heading)}</dt><dd>${marked.parseInline(withoutDirectives(body))}${link}</dd></div>`;
  };
  const description = `${terms.length} terms, each with the lesson that shows it`;
  const content = `<dl class="glossary">${terms.map(entry).join('\n')}</dl>`;
  return {
    folder: 'glossary/',
    title: 'Kafka glossary',
    description,
    main: textPage('Glossary', description, content + loadingCard),
  };
}

/** Without the documentation beside the page, a link to one of its files becomes the file's path. */
function testingPage(hasDocs) {
  const file = readFileSync(new URL('../www/use-in-tests.md', import.meta.url), 'utf8');
  const [, title, description] = file.match(/^# (.*)\s+(.*)/);
  const urlOf = (title) => `./docs/documents/${title.replaceAll(' ', '_')}.html`;
  const toLink = (_, title, path) => (hasDocs ? `[${title}](${urlOf(title)})` : `The guide is \`${path}\`.`);
  const card = ({ heading, body }) => {
    const text = marked.parse(body.replace(/\[(.*?)\]\(\.\.\/(.*?)\)/g, toLink));
    return `<section class="prose"><h3>${heading}</h3>${text.replaceAll('<pre>', '<pre class="code-block">')}</section>`;
  };
  const content = `<div class="chapters">${sections(file).map(card).join('\n')}</div>`;
  const folder = 'use-in-tests/';
  return { folder, section: folder, isStatic: true, title, description, main: textPage(title, description, content) };
}

function textPage(heading, subtitle, content) {
  const header = `<header><div><h2>${heading}</h2><p class="muted">${subtitle}</p></div></header>`;
  return `<main class="learn">${header}${content}</main>`;
}

/** Reads only what a page shows. crates/lesson checks the format. */
function parseLesson(path, file) {
  const name = basename(path, '.md');
  const all = sections(file);
  const first = all.find(({ heading }) => ['Step', 'Guarantees', 'Alerts'].includes(heading));
  // The answers of a prediction, and the tasks after it, would spoil it.
  const [introduction] = (first?.body ?? '').split(/^(?:predict|task|guarantee|alert):/m);
  return {
    name,
    folder: `learn/${name}/`,
    title: file.match(/^# (.*)/)?.[1] ?? name,
    question: directive(file, 'question'),
    chapter: directive(file, 'chapter'),
    order: Number(directive(file, 'order')),
    steps: all.filter(({ heading }) => heading === 'Step').length,
    text: withoutDirectives(introduction),
  };
}

function prose(text) {
  // Only a running cluster has the figures.
  const html = marked.parse(text.replace(/\{[a-z_]+\([^}]*\)\}/g, '…'));
  return html.replace(/ \[([1-3])\]/g, (_, number) => `&nbsp;<span class="callout">${'ABC'[number - 1]}</span>`);
}

function sections(file) {
  return file
    .split(/^## /m)
    .slice(1)
    .map((section) => {
      const [heading, ...lines] = section.split(/\r?\n/);
      return { heading, body: lines.join('\n') };
    });
}

const directive = (text, name) => text.match(new RegExp(`^${name}: (.*)`, 'm'))?.[1] ?? '';
const withoutDirectives = (text) => text.replace(/^[a-z]+: .*$/gm, '').trim();
const escapeHtml = (text) => text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
