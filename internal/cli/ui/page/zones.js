// The traffic across zones, its cost, and what would reduce it.

import {h} from './dom.js';
import {byteRate, money, none} from './format.js';
import {clientName} from './load.js';
import {bar, bullets, oneLine, rankingPanel} from './parts.js';
import {overviewLink} from './route.js';

const subjects = {
  client: {title: 'Client', name: (row) => [clientName(row), h('span.muted', ` in ${row.zone ?? 'an unknown zone'}`)]},
  topic: {title: 'Topic', name: (row) => row.topic},
};

export const zoneSubjectOf = (options) => (Object.hasOwn(subjects, options.zones) ? options.zones : 'client');

const rate = (n) => (n > 0 ? byteRate(n) : none);
const amount = ({bytesPerSecond, costPerMonth}) => (costPerMonth ? `${money(costPerMonth)} a month` : byteRate(bytesPerSecond));

export function zonesPanel(feed, options) {
  const by = zoneSubjectOf(options), {title, name} = subjects[by], priced = feed.data?.priced;
  const tab = ([key, subject]) => h('a', {href: overviewLink({...options, zones: key}), 'aria-current': key === by && 'true'}, subject.title);
  const figures = (zones) => [
    rate(zones.produceBytesPerSecond), rate(zones.replicationBytesPerSecond), rate(zones.consumeBytesPerSecond), rate(zones.unknownBytesPerSecond),
    ...(priced ? [money(zones.costPerMonth)] : []),
  ];
  const label = (row) => (row.other ? '(other)' : row.replication ? '(replication)' : name(row));
  const savings = ({savings = []}) => h('small.muted', savings.map((saving) => `${saving.change} saves up to ${amount(saving)}`).join(', '));
  return rankingPanel({
    id: 'cross-zone', title: 'Traffic across zones', feed, command: `top ${by} --zones`, none: `No ${by} has written or read records in the last 5 s.`,
    aside: h('nav.tabs', {'aria-label': 'Show the traffic across zones by'}, Object.entries(subjects).map(tab)),
    columns: [
      {title, kind: 'name'}, {title: 'Produce', kind: 'figure'}, {title: 'Replication', kind: 'figure.wide'}, {title: 'Consume', kind: 'figure'},
      {title: 'Unknown', kind: 'figure.wide'}, ...(priced ? [{title: 'A month', kind: 'figure'}] : []),
    ],
    row: (row, [heaviest]) => [[oneLine(label(row), row.host), savings(row.zones), bar(row.weight, heaviest.weight)], ...figures(row.zones)],
    total: ({total}) => [h('strong', 'Total'), ...figures(total)],
    notes: ({advice}) => bullets([...advice, ...(priced ? [] : ['For costs, run kubectl highwater ui with --price-per-gb.'])]),
  });
}
