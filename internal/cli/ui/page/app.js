// Starts the feeds that the current route needs, and renders the page whenever one of them or the route changes.

import {h, patch} from './dom.js';
import {Feed} from './feed.js';
import {clock, duration} from './format.js';
import {verdicts} from './health.js';
import {lagPanel} from './lag.js';
import {clientsPanel, subjectOf, topicsPanel} from './load.js';
import {mapPanel} from './map.js';
import {nodesPanel} from './nodes.js';
import {partitionView} from './partition.js';
import {badge, whenLoaded} from './parts.js';
import {currentRoute, overviewLink} from './route.js';
import {summary} from './summary.js';
import {zonesPanel, zoneSubjectOf} from './zones.js';

let route, feeds = {};

// sourcesOf returns the path and the pause of each feed that a route needs.
function sourcesOf({partition, options}) {
  const overview = ['overview', 750];
  if (partition) return {overview, partition: [`partitions/${partition}`, 1200]};
  return {
    overview, brokers: ['top/broker', 2000], topics: ['top/topic', 2000], clients: [`top/${subjectOf(options)}`, 2000], lag: ['lag', 5000],
    zones: [`zones/${zoneSubjectOf(options)}`, 5000],
  };
}

function navigate() {
  const previous = route, running = Object.values(feeds);
  route = currentRoute();
  feeds = {};
  for (const [name, [path, pauseMillis]] of Object.entries(sourcesOf(route))) {
    feeds[name] = running.find((feed) => feed.path === path) ?? new Feed(path, pauseMillis, render);
  }
  running.filter((feed) => !Object.values(feeds).includes(feed)).forEach((feed) => feed.stop());
  render();
  if (previous && previous.partition !== route.partition) {
    scrollTo(0, 0);
    document.querySelector('main').focus({preventScroll: true});
  } else if (previous && ['topic', 'from'].some((name) => previous.options[name] !== route.options[name])) {
    document.getElementById('map')?.scrollIntoView({block: 'nearest'});
  }
}

function render() {
  const report = feeds.overview.data;
  const view = route.partition ? partitionView(route.partition, feeds.partition, report) : overviewView(feeds, route.options);
  patch(document.getElementById('app'), h('div', {id: 'app'}, header(report), disconnection(), h('main', {tabindex: -1}, view)));
  document.title = [route.partition, report && `${report.name}: ${report.health}`, 'Highwater'].filter(Boolean).join(' · ');
}

function overviewView({overview, brokers, topics, clients, lag, zones}, options) {
  const awake = overview.data?.health !== 'Hibernated';
  return [
    whenLoaded(overview, (report) => [summary(report, brokers), awake && [nodesPanel(report, brokers), mapPanel(report, options)]]),
    awake && h('div.columns', topicsPanel(topics), clientsPanel(clients, options), lagPanel(lag)),
    awake && overview.data?.nodes.some((node) => node.rack) && h('div.columns.single', zonesPanel(zones, options)),
  ];
}

function header(report) {
  return h('header.top',
    h('a.brand', {href: overviewLink()}, h('img', {src: 'icon.svg', alt: '', width: 26, height: 26}), 'Highwater'),
    h('span.cluster', report && [h('span.muted', `${report.namespace} / `), h('strong', report.name)]),
    h('span', {id: 'health', role: 'status'}, report && !feeds.overview.failure && badge(verdicts[report.health])),
    h('span.muted.principal', report?.principal && `as ${report.principal}`),
    connection());
}

function connection() {
  const {overview} = feeds, age = Date.now() - overview.updatedAt;
  const show = (tone, text) => h(`span.connection.${tone}`, {id: 'connection'}, text);
  if (overview.failure?.disconnected) return show('bad', 'Disconnected');
  if (!overview.data) return show('idle', 'Connecting');
  if (overview.failure || overview.late) return show('warn', `Updated ${duration(age)} ago`);
  return overview.data.live ? show('ok', 'Live') : show('idle', 'From the operator');
}

function disconnection() {
  const {overview} = feeds;
  return h('div.banner', overview.failure?.disconnected && h('div.notice.bad', {role: 'alert'},
    h('p', h('strong', 'The command that serves this page has stopped. '), 'Run ', h('code', 'kubectl highwater ui'), ' again, and open its new URL.'),
    overview.data && h('p', `Showing the state at ${clock(overview.updatedAt)}.`)));
}

addEventListener('hashchange', navigate);
addEventListener('keydown', ({key}) => {
  if (key === 'Escape' && route.partition) location.hash = overviewLink();
});
// A read that hangs causes no update.
setInterval(() => Object.values(feeds).some((feed) => feed.late) && render(), 1000);
navigate();
