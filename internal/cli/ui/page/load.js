// The topics and the clients with the most load.

import {h} from './dom.js';
import {byteRate, compact} from './format.js';
import {bar, oneLine, rankingPanel} from './parts.js';
import {overviewLink} from './route.js';

export const clientName = (row) => [row.clientId ?? '(no client id)', h('span.muted', ` ${row.principal.replace(/^User:/, '')}`)];

const subjects = {
  client: {title: 'Client', name: clientName},
  user: {title: 'User', name: (row) => row.principal},
  group: {title: 'Group', name: (row) => row.group ?? '(no group)'},
};

export const subjectOf = (options) => (Object.hasOwn(subjects, options.by) ? options.by : 'client');

export function topicsPanel(feed) {
  return loadPanel({id: 'topics', title: 'Top topics', feed, by: 'topic'}, 'Topic', ({topic}) => h('a', {href: overviewLink({topic})}, topic));
}

export function clientsPanel(feed, options) {
  const by = subjectOf(options);
  const tab = ([key, {title}]) => h('a', {href: overviewLink({...options, by: key}), 'aria-current': key === by && 'true'}, title);
  const aside = h('nav.tabs', {'aria-label': 'Show the load by'}, Object.entries(subjects).map(tab));
  return loadPanel({id: 'clients', title: 'Top clients', aside, feed, by}, subjects[by].title, subjects[by].name);
}

function loadPanel({by, ...panel}, heading, name) {
  return rankingPanel({
    ...panel, none: `No ${by} has had a request in the last 5 s.`, command: `top ${by}`,
    columns: [{title: heading, kind: 'name'}, {title: 'In', kind: 'figure'}, {title: 'Out', kind: 'figure'}, {title: 'Req/s', kind: 'figure.wide'}],
    row: (row, [heaviest]) => [
      [oneLine(row.other ? '(other)' : name(row), row.host), troubles(row), bar(row.weight, heaviest.weight)],
      byteRate(row.bytesInPerSecond), byteRate(row.bytesOutPerSecond), compact(row.requestsPerSecond),
    ],
  });
}

function troubles({errorsPerSecond, throttledSecondsPerSecond}) {
  const all = [errorsPerSecond > 0 && `${compact(errorsPerSecond)} errors/s`, throttledSecondsPerSecond > 0 && 'throttled'].filter(Boolean);
  return all.length > 0 && h('small.alarm.warn', all.join(', '));
}
