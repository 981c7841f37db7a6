// The cluster's throughput, with its course since the page was opened.

import {h} from './dom.js';
import {byteRate} from './format.js';
import {stat} from './parts.js';

const maxSamples = 60;
const samples = [];

export function throughputStats({data, updatedAt, failure, late}) {
  const total = (field) => data.rows.reduce((sum, row) => sum + row[field], 0);
  if (data && samples.at(-1)?.updatedAt !== updatedAt) {
    samples.push({updatedAt, In: total('bytesInPerSecond'), Out: total('bytesOutPerSecond')});
    if (samples.length > maxSamples) samples.shift();
  }
  return ['In', 'Out'].map((label) => {
    const values = data && !failure && !late ? samples.map((sample) => sample[label]) : [];
    return stat(data?.problems ? `${label} (partial)` : label, byteRate(values.at(-1)), sparkline(values));
  });
}

function sparkline(values) {
  const peak = Math.max(...values, 1);
  const points = values.map((value, i) => `${i / Math.max(values.length - 1, 1)},${1 - value / peak}`).join(' ');
  return h('svg.sparkline', {viewBox: '0 0 1 1', preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    values.length > 1 && [h('polygon', {points: `0,1 ${points} 1,1`}), h('polyline', {points})]);
}
