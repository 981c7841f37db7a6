// The pieces that several views share.

import {h} from './dom.js';
import {clock, number, percent, sentence} from './format.js';

export const mark = ({tone, glyph}) => h(`span.mark.${tone}`, {'aria-hidden': 'true'}, glyph);
export const badge = (state) => h(`span.badge.${state.tone}`, mark(state), state.label);
export const empty = (text) => h('p.empty', text);
export const bar = (part, whole, tone = 'info') => h(`span.bar.${tone}`, {'aria-hidden': 'true', style: `--fill: ${percent(part, whole)}`});
export const stat = (label, value, detail) => h('div.stat', h('dt', label), h('dd', h('strong', value), h('small', detail)));
export const bullets = (items = []) => items.length > 0 && h('ul.bullets', items.map((item) => h('li', item)));
export const commands = (text) => text && h('div.commands', text.trimEnd().split('\n').map((line) => h('div', line)));

// oneLine cuts long content short. Its tooltip has all of it, and a detail.
export function oneLine(content, detail) {
  const element = h('span.line', content);
  return h('span.line', {title: [element.textContent, detail].filter(Boolean).join(' · ')}, [...element.childNodes]);
}

export function panel(id, title, aside, ...content) {
  return h('section.panel', {id, 'aria-labelledby': `${id}-title`}, h('header', h('h2', {id: `${id}-title`}, title), aside), content);
}

// table takes columns of {title, kind}, where kind is the class of their cells, and rows of cells.
export function table(columns, rows) {
  const row = (cells) => h('tr', cells.map((cell, i) => h(`td.${columns[i].kind ?? ''}`, cell)));
  return h('table', h('thead', h('tr', columns.map(({title, kind = ''}) => h(`th.${kind}`, {scope: 'col'}, title)))), h('tbody', rows.map(row)));
}

// rankingPanel shows a ranking of load.go. command lists all of its rows. total and notes are optional, and get the rest of the document.
export function rankingPanel({id, title, aside, feed, columns, row, total, notes, none, command}) {
  return panel(id, title, aside, whenLoaded(feed, ({rows, omitted, problems, ...rest}) => [
    rows.length > 0 ? table(columns, [...rows.map((entry) => row(entry, rows)), ...(total ? [total(rest)] : [])]) : empty(none),
    omitted > 0 && h('p.muted', `And ${number(omitted)} more: run kubectl highwater ${command}.`),
    rows.length > 0 && notes?.(rest),
    problems && h('div.muted', bullets(problems.map(sentence))),
  ]));
}

// whenLoaded renders a feed's document. After a failure, it shows the cause above the last document.
export function whenLoaded(feed, render) {
  const {data, failure, late, updatedAt} = feed;
  const error = failure?.error && h('div.notice.bad', {role: 'alert'},
    failure.error.split('\n').map((line, i) => h('p', i ? line : sentence(line))),
    commands(failure.remedy),
    data && h('p', `Showing the state at ${clock(updatedAt)}, and retrying.`));
  const waiting = late && !failure && h('p.muted', `Showing the state at ${clock(updatedAt)}, and waiting for the cluster.`);
  return [h('div', error, waiting), h(failure || late ? 'div.stack.stale' : 'div.stack', data ? render(data) : !failure && empty('Loading…'))];
}
