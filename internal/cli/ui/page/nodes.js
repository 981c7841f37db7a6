// The brokers by zone, and the metadata quorum.

import {h} from './dom.js';
import {byteRate, bytes, count, duration, none, number} from './format.js';
import {healthy} from './health.js';
import {badge, bar, mark, panel} from './parts.js';

// With more brokers than this, only those with a problem show their details.
const maxDetailed = 12;
// A broker can crash and recover between 2 updates, so it stays marked for this long.
const recentMillis = 120_000;

export const holdsData = (node) => node.role !== 'Voter';
export const zoneOf = (node) => node?.rack || node?.zone || '';

export function nodesPanel(report, load) {
  const brokers = report.nodes.filter(holdsData);
  const zones = [...Map.groupBy(brokers, zoneOf)].sort(([a], [b]) => a.localeCompare(b, 'en', {numeric: true}));
  const loads = new Map((load.failure ? [] : load.data?.rows ?? []).map((row) => [Number(row.broker), row]));
  const zone = ([name, members]) => h('div.zone',
    (name || zones.length > 1) && h('h3', name || 'No zone'),
    h('div.brokers', members.map((node) => broker(node, brokerState(node, report), loads.get(node.id), brokers.length <= maxDetailed || node.problem))));
  return panel('nodes', 'Brokers', !report.tenant && quorum(report), h('div.zones', zones.map(zone)));
}

function brokerState(node, {observedAt}) {
  if (node.broker === 'ShuttingDown') return {label: 'Shutting down', tone: 'warn', glyph: '−'};
  if (node.broker !== 'Unfenced') return {label: node.broker ?? 'Unregistered', tone: 'bad', glyph: '×'};
  if (node.problem) return {label: 'Needs attention', tone: 'warn', glyph: '!'};
  const sinceExit = Math.max(1000, new Date(observedAt) - new Date(node.lastExit));
  return sinceExit < recentMillis ? {label: `Restarted ${duration(sinceExit)} ago`, tone: 'warn', glyph: '!'} : {...healthy, label: 'Active'};
}

function broker(node, state, load, detailed) {
  const {disk} = node;
  const row = (label, ...value) => [h('dt', label), h('dd', value)];
  return h(`article.broker.${state.tone}`, {id: `broker-${node.id}`},
    h('header', h('h4', `Broker ${node.id}`), badge(state)),
    detailed && h('p.muted', {title: node.image}, [node.pod, node.host && `on ${node.host}`].filter(Boolean).join(' '), node.version && ` · version ${node.version}`),
    h('dl',
      row('Load', load ? `${byteRate(load.bytesInPerSecond)} in · ${byteRate(load.bytesOutPerSecond)} out` : none),
      detailed && row('Replicas', node.replicas === null ? none : [
        `${number(node.replicas - node.outOfSync)} of ${number(node.replicas)} in sync · leads ${number(node.leaders)}`]),
      row('Disk', disk ? [bar(disk.usedBytes, disk.totalBytes), `${Math.floor((100 * disk.usedBytes) / disk.totalBytes)}% of ${bytes(disk.totalBytes)}`] : none)),
    node.problem && h('p.problem', node.problem.replace(/^Node .*?: (.)/, (_, first) => first.toUpperCase()), node.restarts > 0 && ` ${count(node.restarts, 'restart')}.`));
}

function quorum({quorum: {leader, epoch, voters}, nodes}) {
  const voter = (id) => {
    const node = nodes.find((n) => n.id === id);
    const role = id === leader ? 'leader' : (node?.metadata ?? 'unknown').toLowerCase();
    const state = ['leader', 'current'].includes(role) && !node?.problem ? healthy : {tone: 'warn', glyph: '!'};
    const title = [node?.pod, zoneOf(node), node?.version, node?.problem].filter(Boolean).join(' · ');
    return h(`li.badge.${id === leader ? 'info' : 'idle'}`, {title}, mark(state), id, role !== 'current' && ` ${role}`);
  };
  return h('div.quorum', {id: 'quorum'},
    h('span.muted', leader < 0 ? 'Quorum without a leader' : `Quorum, epoch ${epoch}`), h('ul', voters.map(voter)));
}
