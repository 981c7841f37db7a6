// The map of partitions, with its filters and the partitions that need attention.

import {h} from './dom.js';
import {count, ids, number} from './format.js';
import {healthy, stateOf, states} from './health.js';
import './mapkeys.js';
import {decode, layOut, tally, within} from './maplayout.js';
import {badge, empty, mark, panel, table} from './parts.js';
import {currentRoute, keyOf, overviewLink, partitionLink} from './route.js';

const narrow = matchMedia('(width < 700px)');
const maxCells = () => (narrow.matches ? 400 : 960);
const maxLargeCells = 200;
const maxListed = 3;

export function mapPanel(report, options) {
  const all = decode(report.map), selected = within(all, options);
  const shown = options.health ? selected.filter((p) => p.state.letter === options.health) : selected;
  const filter = h('input', {id: 'filter', type: 'search', placeholder: 'Filter topics', 'aria-label': 'Filter topics', value: options.topic});
  const showAll = h('a', {href: overviewLink({by: options.by})}, 'Show all');
  const filtered = options.topic || options.health || options.from;
  return panel('map', 'Partitions', [legend(selected, options), filter],
    h('div', filtered && h('p.muted.scope', `${number(shown.length)} of ${count(all.length, 'partition')}. `, showAll)),
    shown.length > 0 ? grid(shown, options) : empty(all.length > 0 ? 'No partition matches.' : 'There are no topics yet.'),
    !filtered && attention(report.partitions?.slice(0, maxListed) ?? [], all));
}

function legend(partitions, options) {
  const entry = ([state, n]) => {
    const chosen = options.health === state.letter;
    return h(`a.badge.${state.tone}`, {href: overviewLink({...options, health: !chosen && state.letter}), 'aria-current': chosen && 'true'},
      mark(state), h('strong', number(n)), state.label);
  };
  return h('nav.legend', {id: 'legend', 'aria-label': 'Filter by state'}, tally(partitions).map(entry));
}

function grid(partitions, options) {
  const {perCell, byTopic, blocks} = layOut(partitions, maxCells());
  const block = (cells) => {
    const first = cells[0][0].topic, last = cells.at(-1).at(-1).topic;
    const label = first === last ? first : `${first} … ${last}`;
    return h('div.block', {role: 'group', 'aria-label': label}, h('span.label', {title: label}, label), h('div.cells', cells.map((c) => cell(c, options))));
  };
  const large = byTopic && blocks.flat().length <= maxLargeCells;
  const element = h(`div.grid.${large ? 'large' : ''}.${byTopic ? '' : 'ranges'}`, blocks.map(block),
    h('p.caption.muted', perCell > 1 ? `A square shows the worst of ${number(perCell)} partitions. Select one to zoom in.` : 'Select a partition for its replicas and timeline.'));
  element.querySelector('.cell').tabIndex = 0; // The arrow keys reach the others.
  return element;
}

function cell(partitions, options) {
  const counts = tally(partitions), [[worst]] = counts;
  const from = keyOf(partitions[0]), to = keyOf(partitions.at(-1));
  const [href, label] = partitions.length === 1
    ? [partitionLink(partitions[0]), `${from}: ${worst.label}`]
    : [overviewLink({...options, from, to}), `${from} to ${to}: ${counts.map(([state, n]) => `${number(n)} ${state.label}`).join(', ')}`];
  return h(`a.cell.${worst.tone}`, {href, 'aria-label': label, tabindex: -1}, worst !== healthy && worst.glyph);
}

function attention(worst, all) {
  if (worst.length === 0) return undefined;
  const unknown = states.find((state) => state.name === 'Unknown');
  const more = all.filter(({state}) => state !== healthy && state !== unknown).length - worst.length;
  const columns = [{title: 'Needs attention', kind: 'name'}, {title: 'State'}, {title: 'Leader', kind: 'wide'}, {title: 'Replicas', kind: 'wide'}, {title: 'In sync'}];
  const row = (p) => [h('a', {href: partitionLink(p)}, keyOf(p)), badge(stateOf(p)), p.leader < 0 ? 'none' : p.leader, ids(p.assignment), ids(p.isr)];
  return h('div.attention', {id: 'attention'}, table(columns, worst.map(row)), more > 0 && h('p.muted', `And ${number(more)} more in the map.`));
}

addEventListener('input', ({target}) => {
  if (target.id === 'filter') location.replace(overviewLink({...currentRoute().options, topic: target.value, from: '', to: ''}));
});
